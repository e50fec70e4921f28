#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "config/listener_kinds.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/reload.h"

// Reports the settings in effect under the keys of the configuration file. No secret is included.

namespace leveret::server {
namespace {

std::string with_ms(std::int64_t ms) {
  return std::to_string(ms) + "ms";
}

void write_limits(JsonWriter& out, const config::Limits& limits, const Alarms::State& alarms) {
  out.field("frame_max", limits.frame_max)
      .field("channel_max", limits.channel_max)
      .field("heartbeat", std::to_string(limits.heartbeat_s) + "s");
  out.field("handshake_timeout", with_ms(limits.handshake_timeout_ms))
      .field("read_interval", with_ms(limits.read_interval_ms));
  out.field("max_message_size", limits.max_message_size)
      .field("connection_max", limits.connection_max)
      .field("consumers_per_channel", limits.consumers_per_channel);
  out.field("memory_watermark", alarms.memory_limit)
      .field("disk_free_limit", alarms.disk_limit)
      .field("paging_budget", limits.paging_budget_bytes)
      .field("output_buffer", limits.output_buffer_bytes);
  out.field("gather_max", limits.gather_max).field("gather_memory", limits.gather_memory_bytes);
}

void write_access(JsonWriter& out, const config::Settings& settings) {
  out.field("loopback_users", settings.loopback_users).object("auth", [&] {
    out.field("password_hashing", settings.auth.password_hashing)
        .field("http", settings.auth.http.has_value())
        .field("oauth2", settings.auth.oauth2.has_value());
  });
  if (!settings.tls) return;
  out.object("tls", [&] {
    out.field("certificate", settings.tls->certificates.front().file)
        .field("ca", settings.tls->ca_file)
        .field("min_version", settings.tls->only_1_3 ? "1.3" : "1.2");
    out.field("client_certificates",
              std::array{"none", "optional",
                         "required"}[static_cast<std::size_t>(settings.tls->client_certificates)]);
  });
}

void write_anonymous_login(JsonWriter& out, const config::AnonymousLogin& anonymous) {
  if (anonymous.allowed) {
    out.object("anonymous", [&] { out.field("user", anonymous.user); });
  } else {
    out.field("anonymous", false);
  }
}

void write_amqp10_settings(JsonWriter& out, const config::Amqp10Settings& amqp10) {
  out.field("vhost", amqp10.vhost);
  write_anonymous_login(out, amqp10.anonymous);
  out.field("anonymous_is_local", amqp10.anonymous_is_local)
      .field("sessions_per_connection", amqp10.sessions_per_connection)
      .field("links_per_session", amqp10.links_per_session);
}

void write_mqtt_settings(JsonWriter& out, const config::MqttSettings& mqtt) {
  out.field("vhost", mqtt.vhost).field("exchange", mqtt.exchange);
  write_anonymous_login(out, mqtt.anonymous);
  out.field("certificate_login", mqtt.certificate_login);
  out.field("disconnect_on_unauthorized", mqtt.disconnect_on_unauthorized)
      .field("quorum_queues", mqtt.quorum_queues)
      .field("literal_dots", mqtt.literal_dots.value_or(true))
      .field("sparkplug", mqtt.sparkplug)
      .field("prefetch", mqtt.prefetch)
      .field("receive_max", mqtt.receive_max)
      .field("topic_alias_max", mqtt.topic_alias_max);
  out.field("keep_alive_max", mqtt.keep_alive_max_s == 0
                                  ? std::string("unlimited")
                                  : std::to_string(mqtt.keep_alive_max_s) + "s");
  out.field("will_grace", std::to_string(mqtt.will_grace_ms) + "ms");
  out.field("session_expiry_max", mqtt.session_expiry_max_s == UINT32_MAX
                                      ? std::string("unlimited")
                                      : std::to_string(mqtt.session_expiry_max_s) + "s");
  out.field("packet_max_before_login", mqtt.packet_max_before_login)
      .field("packet_max", mqtt.packet_max)
      .field("subscriptions_per_client", mqtt.subscriptions_per_client);
  out.field("session_max_messages", mqtt.session_max_messages)
      .field("session_max_bytes", mqtt.session_max_bytes)
      .field("retained_max_messages", mqtt.retained_max_messages)
      .field("retained_max_bytes", mqtt.retained_max_bytes);
}

void write_stomp_settings(JsonWriter& out, const config::StompSettings& stomp) {
  out.field("vhost", stomp.vhost).field("topic_exchange", stomp.topic_exchange);
  write_anonymous_login(out, stomp.anonymous);
  out.field("certificate_login", stomp.certificate_login);
  out.field("implicit_connect", stomp.implicit_connect)
      .field("nack_requeues", stomp.nack_requeues)
      .field("frame_max_before_login", stomp.frame_max_before_login)
      .field("frame_max", stomp.frame_max)
      .field("subscriptions_per_client", stomp.subscriptions_per_client);
}

// A section is written only if one of the open listeners uses it.
void write_protocols(JsonWriter& out, const config::Settings& now) {
  if (now.amqp10.enabled) {
    out.object("amqp10", [&] { write_amqp10_settings(out, now.amqp10); });
  } else {
    out.field("amqp10", false);
  }
  if (config::has_other_listener(now, config::ListenerProtocol::kMqtt))
    out.object("mqtt", [&] { write_mqtt_settings(out, now.mqtt); });
  if (config::has_other_listener(now, config::ListenerProtocol::kStomp))
    out.object("stomp", [&] { write_stomp_settings(out, now.stomp); });
  if (std::none_of(now.other_listeners.begin(), now.other_listeners.end(),
                   [](const config::Listener& listener) { return listener.websocket; })) {
    return;
  }
  out.object("websocket", [&] {
    out.field("amqp_path", now.websocket.amqp_path)
        .field("mqtt_path", now.websocket.mqtt_path)
        .field("stomp_path", now.websocket.stomp_path)
        .field("allowed_origins", now.websocket.allowed_origins)
        .field("stomp_binary_frames", now.websocket.stomp_binary_frames);
  });
}

HttpResponse get_configuration(Call& call) {
  const auto now = call.node.settings.get();
  // The settings that are read from `first` do not change on a reload.
  const config::Settings& first = call.node.started_with;
  return call.object([&](JsonWriter& out) {
    out.field("data_dir", first.data_dir).field("loops", call.node.loops.count());
    out.field("durability", std::array<std::string, 3>{
                                "fsync", "interval " + with_ms(first.durability.interval_ms),
                                "os"}[static_cast<std::size_t>(first.durability.mode)]);
    out.object("limits", [&] { write_limits(out, now->limits, alarm_state(call.node)); });
    out.object("logging", [&] {
      out.field("level", std::array{"trace", "debug", "info", "warning",
                                    "error"}[static_cast<std::size_t>(now->log.level)]);
      out.field("format", first.log.json ? "json" : "text")
          .field("file", first.log.file)
          .field("audit_file", first.log.audit_file);
    });
    out.object("management", [&] {
      out.field("max_body", first.management.max_body)
          .field("timeout", with_ms(first.management.timeout_ms))
          .field("allowed_origins", first.management.allowed_origins);
    });
    if (first.event_exchange.enabled)
      out.object("event_exchange", [&] { out.field("vhost", first.event_exchange.vhost); });
    if (const auto& kept = now->discarded; kept.max_bytes > 0) {
      out.object("discarded", [&] {
        out.field("max_bytes", kept.max_bytes)
            .field("max_age", kept.max_age_ms == 0 ? "unlimited" : with_ms(kept.max_age_ms));
      });
    }
    out.object("shutdown", [&] { out.field("drain", with_ms(now->drain_ms)); });
    write_access(out, *now);
    write_protocols(out, *now);
  });
}

HttpResponse get_reload(Call& call) {
  const ReloadStatus status = call.node.reloads->status();
  const auto held = call.node.held_changes.get();
  return call.object([&](JsonWriter& out) {
    out.field("file", call.node.config_file).field("failure", status.failure);
    if (call.node.started_with.cluster)
      out.field("version", *call.node.configuration_version.get());
    if (status.applied_at_ms > 0) out.field("reloaded_at", status.applied_at_ms);
    out.objects("held", *held, [&](const HeldChange& it) { out.field("text", it.text()); });
  });
}

HttpResponse post_reload(Call& call) {
  return answer_reload(*call.node.reloads, call.request,
                       call.user.source == Identity::Source::kLocal);
}

}  // namespace

Endpoints configuration_endpoints() {
  return {{"GET", "configuration", Role::kAdministrator, get_configuration},
          {"GET", "configuration/reload", Role::kAdministrator, get_reload},
          {"POST", "configuration/reload", Role::kAdministrator, post_reload}};
}

}  // namespace leveret::server
