#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "config/listener_kinds.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_rows.h"
#include "config/yaml/yaml_settings.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"

// The sections amqp10, mqtt, stomp and websocket.

namespace leveret::config::yaml_keys {
namespace {

// MQTT's length field cannot describe a larger packet.
constexpr std::uint64_t kMqttPacketMax = 268'435'455;
// A smaller limit could refuse an ordinary login.
constexpr std::uint64_t kPacketMin = 128;

std::uint64_t read_byte_limit(const YamlValue& value) {
  return value.is_unlimited() ? 0 : value.size(0, INT64_MAX);
}

constexpr YamlKey kAnonymousKeys[] = {
    key<&AnonymousLogin::user, &YamlValue::name>("user", kText | kRequired),
    key<&AnonymousLogin::password, &YamlValue::text>("password", kText | kRequired),
};
constexpr YamlMapping kAnonymous{"mqtt", kAnonymousKeys};

// Reads false, true (the user guest), or {user, password}.
AnonymousLogin read_anonymous(const YamlValue& value) {
  if (value.node().kind == YamlNode::Kind::kScalar) return {!value.is_off() && value.boolean()};
  AnonymousLogin result{.allowed = true};
  YamlFields(value, kAnonymous).read_into(&result);
  return result;
}

template <std::int64_t unlimited>
std::int64_t read_seconds(const YamlValue& value, const YamlKey& row) {
  if (value.is_unlimited()) return unlimited;
  const std::int64_t ms = value.duration_ms(row.max * 1000, /*bare_unit_ms=*/1000);
  if (ms % 1000 != 0) value.fail_expected("whole seconds, or unlimited");
  return ms / 1000;
}

template <std::int64_t unlimited>
std::string with_seconds(std::int64_t seconds) {
  return seconds == unlimited ? "unlimited" : std::to_string(seconds) + "s";
}

bool or_true(std::optional<bool> value) {
  return value.value_or(true);
}

std::string read_url_path(const YamlValue& value) {
  std::string path = value.name();
  if (!path.starts_with('/') || path.find_first_of("?# ") != path.npos)
    value.fail_expected("a path such as /ws, without a query");
  return path;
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

using Mqtt = MqttSettings;
using Stomp = StompSettings;

constexpr YamlKey kAmqp10Keys[] = {
    shown<&Amqp10Settings::vhost, &YamlValue::name>("vhost"),
    key<&Amqp10Settings::anonymous, read_anonymous>("anonymous", kBoolean, &kAnonymous),
    count<&Amqp10Settings::sessions_per_connection>("sessions_per_connection", 1, UINT16_MAX),
    count<&Amqp10Settings::links_per_session>("links_per_session", 1, UINT32_MAX),
};

constexpr YamlKey kMqttKeys[] = {
    shown<&Mqtt::vhost, &YamlValue::name>("vhost"),
    shown<&Mqtt::exchange, &YamlValue::name>("exchange"),
    key<&Mqtt::anonymous, read_anonymous>("anonymous", kBoolean, &kAnonymous),
    flag<&Mqtt::certificate_login>("certificate_login"),
    flag<&Mqtt::disconnect_on_unauthorized>("disconnect_on_unauthorized"),
    flag<&Mqtt::quorum_queues>("quorum_queues"),
    shown<&Mqtt::literal_dots, &YamlValue::boolean, or_true>("literal_dots", kBoolean),
    flag<&Mqtt::sparkplug>("sparkplug"),
    count<&Mqtt::prefetch>("prefetch", 1, UINT16_MAX),
    count<&Mqtt::receive_max>("receive_max", 1, UINT16_MAX),
    count<&Mqtt::topic_alias_max>("topic_alias_max", 0, UINT16_MAX),
    shown<&Mqtt::keep_alive_max_s, read_seconds<0>, with_seconds<0>>("keep_alive_max", kNumber, 0,
                                                                     UINT16_MAX),
    duration<&Mqtt::will_grace_ms, 1000>("will_grace", 0, 3'600'000),
    shown<&Mqtt::session_expiry_max_s, read_seconds<UINT32_MAX>, with_seconds<UINT32_MAX>>(
        "session_expiry_max", kNumber, 0, UINT32_MAX),
    bytes<&Mqtt::packet_max_before_login>("packet_max_before_login", kPacketMin, kMqttPacketMax),
    bytes<&Mqtt::packet_max>("packet_max", kPacketMin, kMqttPacketMax),
    count<&Mqtt::subscriptions_per_client>("subscriptions_per_client", 1, UINT32_MAX),
    limit<&Mqtt::session_max_messages>("session_max_messages", INT64_MAX),
    shown<&Mqtt::session_max_bytes, read_byte_limit>("session_max_bytes", kNumber),
    limit<&Mqtt::retained_max_messages>("retained_max_messages", INT64_MAX),
    shown<&Mqtt::retained_max_bytes, read_byte_limit>("retained_max_bytes", kNumber),
};

constexpr YamlKey kStompKeys[] = {
    shown<&Stomp::vhost, &YamlValue::name>("vhost"),
    shown<&Stomp::topic_exchange, &YamlValue::name>("topic_exchange"),
    key<&Stomp::anonymous, read_anonymous>("anonymous", kBoolean, &kAnonymous),
    flag<&Stomp::certificate_login>("certificate_login"),
    flag<&Stomp::implicit_connect>("implicit_connect"),
    flag<&Stomp::nack_requeues>("nack_requeues"),
    bytes<&Stomp::frame_max_before_login>("frame_max_before_login", kPacketMin,
                                          protocol::kBodySizeMax),
    bytes<&Stomp::frame_max>("frame_max", kPacketMin, protocol::kBodySizeMax),
    count<&Stomp::subscriptions_per_client>("subscriptions_per_client", 1, UINT32_MAX),
};

constexpr YamlKey kWebSocketKeys[] = {
    shown<&WebSocketSettings::amqp_path, read_url_path>("amqp_path"),
    shown<&WebSocketSettings::mqtt_path, read_url_path>("mqtt_path"),
    shown<&WebSocketSettings::stomp_path, read_url_path>("stomp_path"),
    shown<&WebSocketSettings::allowed_origins, read_origins>("allowed_origins", kText | kList),
    flag<&WebSocketSettings::stomp_binary_frames>("stomp_binary_frames"),
};

}  // namespace

constinit const YamlMapping kAmqp10{"amqp10", kAmqp10Keys};
constinit const YamlMapping kMqtt{"mqtt", kMqttKeys};
constinit const YamlMapping kStomp{"stomp", kStompKeys};
constinit const YamlMapping kWebSocket{"websocket", kWebSocketKeys};

Amqp10Settings read_amqp10(const YamlValue& value) {
  if (value.node().kind == YamlNode::Kind::kScalar) return {!value.is_off() && value.boolean()};
  const YamlFields fields(value, kAmqp10);
  Amqp10Settings result{.anonymous_is_local = !fields.find("anonymous")};
  fields.read_into(&result);
  return result;
}

void check_logins(const YamlFields& top, const Settings& settings) {
  const auto refuse = [&top](const YamlMapping& section, const char* name, const char* problem) {
    ConfigCheck::attempt(
        [&] { YamlFields(top.require(section.heading), section).require(name).fail(problem); });
  };
  const StompSettings& stomp = settings.stomp;
  if (!settings.tls || settings.tls->client_certificates == TlsSettings::Clients::kNone) {
    const char* problem =
        "needs verified client certificates; expected tls.client_certificates to be optional or "
        "required";
    if (settings.mqtt.certificate_login) refuse(kMqtt, "certificate_login", problem);
    if (stomp.certificate_login) refuse(kStomp, "certificate_login", problem);
  }
  if (stomp.implicit_connect && !stomp.anonymous.allowed && !stomp.certificate_login)
    refuse(kStomp, "implicit_connect",
           "needs a login without a password; expected anonymous or certificate_login too");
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

}  // namespace leveret::config::yaml_keys
