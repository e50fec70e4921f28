#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "config/listener_kinds.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_settings.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"

// The sections amqp10, mqtt, stomp and websocket.

namespace leveret::config {
namespace protocol_sections {
namespace {

// MQTT's length field cannot describe a larger packet.
constexpr std::uint64_t kMqttPacketMax = 268'435'455;
// A smaller limit could refuse an ordinary login.
constexpr std::uint64_t kPacketMin = 128;
constexpr std::int64_t kWillGraceMaxMs = 3'600'000;

template <typename Number>
void read_count(const YamlFields& fields, std::string_view key, std::int64_t min, Number* out) {
  constexpr auto kMax = static_cast<std::int64_t>(static_cast<Number>(-1));
  *out = static_cast<Number>(fields.integer_or(key, *out, min, kMax));
}

void read_switch(const YamlFields& fields, std::string_view key, bool* out) {
  *out = fields.boolean_or(key, *out);
}

void read_name(const YamlFields& fields, std::string_view key, std::string* out) {
  if (const auto value = fields.find(key)) *out = value->name();
}

void read_packet_size(const YamlFields& fields, std::string_view key, std::uint64_t max,
                      std::uint32_t* out) {
  if (const auto value = fields.find(key))
    *out = static_cast<std::uint32_t>(value->size(kPacketMin, max));
}

// For both of these, 0 and `unlimited` mean no limit.
void read_message_limit(const YamlFields& fields, std::string_view key, std::uint64_t* out) {
  *out = static_cast<std::uint64_t>(
      fields.limit_or(key, static_cast<std::int64_t>(*out), 0, INT64_MAX));
}

void read_byte_limit(const YamlFields& fields, std::string_view key, std::uint64_t* out) {
  if (const auto value = fields.find(key))
    *out = value->is_unlimited() ? 0 : value->size(0, INT64_MAX);
}

// Reads false, true (the user guest), or {user, password}.
AnonymousLogin read_anonymous(const YamlFields& section) {
  AnonymousLogin result;
  const auto value = section.find("anonymous");
  if (!value) return result;
  if (value->node().kind == YamlNode::Kind::kScalar) {
    result.allowed = !value->is_off() && value->boolean();
    return result;
  }
  const YamlFields fields(*value, yaml_keys::kAnonymous);
  return {true, fields.require("user").name(), fields.require("password").text()};
}

bool read_certificate_login(const YamlFields& section, const Settings& settings) {
  if (!section.boolean_or("certificate_login", false)) return false;
  if (!settings.tls || settings.tls->client_certificates == TlsSettings().client_certificates) {
    section.require("certificate_login")
        .fail(
            "needs verified client certificates; expected tls.client_certificates to be optional "
            "or required");
  }
  return true;
}

std::uint32_t read_session_expiry(const YamlValue& value) {
  if (value.is_unlimited()) return UINT32_MAX;
  const std::int64_t ms = value.duration_ms(std::int64_t{UINT32_MAX} * 1000, /*bare_unit_ms=*/1000);
  if (ms % 1000 != 0) value.fail_expected("whole seconds, or unlimited");
  return static_cast<std::uint32_t>(ms / 1000);
}

std::uint16_t read_keep_alive(const YamlValue& value) {
  if (value.is_unlimited()) return 0;
  const std::int64_t ms = value.duration_ms(std::int64_t{UINT16_MAX} * 1000, /*bare_unit_ms=*/1000);
  if (ms % 1000 != 0) value.fail_expected("whole seconds, or unlimited");
  return static_cast<std::uint16_t>(ms / 1000);
}

Amqp10Settings read_amqp10(const YamlValue& value) {
  Amqp10Settings result;
  if (value.node().kind == YamlNode::Kind::kScalar) {
    result.enabled = !value.is_off() && value.boolean();
    return result;
  }
  const YamlFields fields(value, yaml_keys::kAmqp10);
  read_name(fields, "vhost", &result.vhost);
  if (fields.find("anonymous")) {
    result.anonymous = read_anonymous(fields);
    result.anonymous_is_local = false;
  }
  read_count(fields, "sessions_per_connection", 1, &result.sessions_per_connection);
  read_count(fields, "links_per_session", 1, &result.links_per_session);
  return result;
}

MqttSettings read_mqtt(const YamlValue& value, const Settings& settings) {
  const YamlFields fields(value, yaml_keys::kMqtt);
  MqttSettings result;
  read_name(fields, "vhost", &result.vhost);
  read_name(fields, "exchange", &result.exchange);
  result.anonymous = read_anonymous(fields);
  result.certificate_login = read_certificate_login(fields, settings);
  read_switch(fields, "disconnect_on_unauthorized", &result.disconnect_on_unauthorized);
  read_switch(fields, "quorum_queues", &result.quorum_queues);
  if (fields.find("literal_dots")) result.literal_dots = fields.boolean_or("literal_dots", true);
  read_switch(fields, "sparkplug", &result.sparkplug);
  read_count(fields, "prefetch", 1, &result.prefetch);
  read_count(fields, "receive_max", 1, &result.receive_max);
  read_count(fields, "topic_alias_max", 0, &result.topic_alias_max);
  if (const auto most = fields.find("keep_alive_max"))
    result.keep_alive_max_s = read_keep_alive(*most);
  if (const auto grace = fields.find("will_grace")) {
    result.will_grace_ms =
        static_cast<std::uint32_t>(grace->duration_ms(kWillGraceMaxMs, /*bare_unit_ms=*/1000));
  }
  if (const auto expiry = fields.find("session_expiry_max"))
    result.session_expiry_max_s = read_session_expiry(*expiry);
  read_packet_size(fields, "packet_max_before_login", kMqttPacketMax,
                   &result.packet_max_before_login);
  read_packet_size(fields, "packet_max", kMqttPacketMax, &result.packet_max);
  read_count(fields, "subscriptions_per_client", 1, &result.subscriptions_per_client);
  read_message_limit(fields, "session_max_messages", &result.session_max_messages);
  read_byte_limit(fields, "session_max_bytes", &result.session_max_bytes);
  read_message_limit(fields, "retained_max_messages", &result.retained_max_messages);
  read_byte_limit(fields, "retained_max_bytes", &result.retained_max_bytes);
  return result;
}

StompSettings read_stomp(const YamlValue& value, const Settings& settings) {
  const YamlFields fields(value, yaml_keys::kStomp);
  StompSettings result;
  read_name(fields, "vhost", &result.vhost);
  read_name(fields, "topic_exchange", &result.topic_exchange);
  result.anonymous = read_anonymous(fields);
  result.certificate_login = read_certificate_login(fields, settings);
  read_switch(fields, "implicit_connect", &result.implicit_connect);
  if (result.implicit_connect && !result.anonymous.allowed && !result.certificate_login) {
    fields.require("implicit_connect")
        .fail("needs a login without a password; expected anonymous or certificate_login too");
  }
  read_switch(fields, "nack_requeues", &result.nack_requeues);
  read_packet_size(fields, "frame_max_before_login", protocol::kBodySizeMax,
                   &result.frame_max_before_login);
  read_packet_size(fields, "frame_max", protocol::kBodySizeMax, &result.frame_max);
  read_count(fields, "subscriptions_per_client", 1, &result.subscriptions_per_client);
  return result;
}

void read_url_path(const YamlFields& fields, std::string_view key, std::string* out) {
  const auto value = fields.find(key);
  if (!value) return;
  *out = value->name();
  if (!out->starts_with('/') || out->find_first_of("?# ") != out->npos)
    value->fail_expected("a path such as /ws, without a query");
}

// A browser sends SCHEME://HOST[:PORT] in lower case, so any other entry could never match.
std::vector<std::string> read_origins(const YamlValue& value) {
  std::vector<std::string> origins = value.names();
  for (std::string& origin : origins) {
    origin = lower_case(origin);
    if (origin == "*" || origin == "null") continue;
    if (origin.ends_with('/')) origin.pop_back();
    const std::size_t scheme_end = origin.find("://");
    if (scheme_end == 0 || scheme_end == origin.npos ||
        origin.find_first_of("/* ", scheme_end + 3) != origin.npos) {
      value.fail("'" + origin +
                 "' is not an origin; expected one such as https://app.example.com:8443, or '*'");
    }
    if ((origin.starts_with("http:") && origin.ends_with(":80")) ||
        (origin.starts_with("https:") && origin.ends_with(":443"))) {
      origin.resize(origin.rfind(':'));
    }
  }
  return origins;
}

WebSocketSettings read_websocket(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kWebSocket);
  WebSocketSettings result;
  read_url_path(fields, "amqp_path", &result.amqp_path);
  read_url_path(fields, "mqtt_path", &result.mqtt_path);
  read_url_path(fields, "stomp_path", &result.stomp_path);
  if (const auto origins = fields.find("allowed_origins"))
    result.allowed_origins = read_origins(*origins);
  read_switch(fields, "stomp_binary_frames", &result.stomp_binary_frames);
  return result;
}

}  // namespace
}  // namespace protocol_sections

void read_protocol_sections(const YamlFields& top, Settings* settings) {
  if (const auto section = top.find("amqp10"))
    ConfigCheck::attempt([&] { settings->amqp10 = protocol_sections::read_amqp10(*section); });
  if (const auto section = top.find("mqtt"))
    ConfigCheck::attempt(
        [&] { settings->mqtt = protocol_sections::read_mqtt(*section, *settings); });
  if (const auto section = top.find("stomp"))
    ConfigCheck::attempt(
        [&] { settings->stomp = protocol_sections::read_stomp(*section, *settings); });
  if (const auto section = top.find("websocket"))
    ConfigCheck::attempt(
        [&] { settings->websocket = protocol_sections::read_websocket(*section); });
}

void note_sections_without_listener(const YamlFields& top, const Settings& settings,
                                    std::vector<std::string>* notices) {
  const auto note = [&](std::string_view key, bool is_used, const std::string& listener_key) {
    const auto section = top.find(key);
    if (!section || is_used) return;
    notices->push_back(
        section->located("has no effect, because no listener has `" + listener_key + "`"));
  };
  note("mqtt", has_other_listener(settings, ListenerProtocol::kMqtt), "protocol: mqtt");
  note("stomp", has_other_listener(settings, ListenerProtocol::kStomp), "protocol: stomp");
  note("websocket",
       std::any_of(settings.other_listeners.begin(), settings.other_listeners.end(),
                   [](const Listener& listener) { return listener.websocket; }),
       "websocket: true");
}

}  // namespace leveret::config
