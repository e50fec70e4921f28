#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "config/listener_kinds.h"
#include "config/yaml/yaml_rows.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/node/reload.h"

// Reports the settings in effect under the keys of the configuration file. No secret is included.

namespace leveret::server {
namespace {

using config::yaml_keys::with_ms;

// write_other() gets the name of each key whose row does not show its value.
template <typename Section, typename Write>
void write_yaml_section(JsonWriter& out, const config::YamlMapping& mapping, Section section,
                        const Write& write_other) {
  out.object(mapping.heading, [&] {
    for (const config::YamlKey& key : mapping.keys) {
      if (key.show == nullptr) {
        write_other(key.name);
      } else {
        std::visit([&](const auto& value) { out.field(key.name, value); }, key.show(&section));
      }
    }
  });
}

template <typename Section>
void write_protocol(JsonWriter& out, const config::YamlMapping& mapping, const Section& section) {
  write_yaml_section(out, mapping, section, [&](std::string_view name) {
    if (name != "anonymous") return;
    if (section.anonymous.allowed) {
      out.object(name, [&] { out.field("user", section.anonymous.user); });
    } else {
      out.field(name, false);
    }
    if constexpr (requires { section.anonymous_is_local; })
      out.field("anonymous_is_local", section.anonymous_is_local);
  });
}

void write_access(JsonWriter& out, const config::Settings& settings) {
  out.field("loopback_users", settings.loopback_users).object("auth", [&] {
    out.field("password_hashing", settings.auth.password_hashing)
        .field("http", settings.auth.http.has_value())
        .field("oauth2", settings.auth.oauth2.has_value())
        .field("ldap", settings.auth.ldap.has_value());
  });
  if (!settings.tls) return;
  out.object("tls", [&] {
    out.field("certificate", settings.tls->certificates.front().file)
        .field("ca", settings.tls->ca_file)
        .field("crl", settings.tls->crl_files)
        .field("min_version", settings.tls->only_1_3 ? "1.3" : "1.2");
    out.field("client_certificates",
              std::array{"none", "optional",
                         "required"}[static_cast<std::size_t>(settings.tls->client_certificates)]);
  });
}

// A section is written only if one of the open listeners uses it.
void write_protocols(JsonWriter& out, const config::Settings& now) {
  if (now.amqp10.enabled) {
    write_protocol(out, config::yaml_keys::kAmqp10, now.amqp10);
  } else {
    out.field("amqp10", false);
  }
  if (config::has_other_listener(now, config::ListenerProtocol::kMqtt))
    write_protocol(out, config::yaml_keys::kMqtt, now.mqtt);
  if (config::has_other_listener(now, config::ListenerProtocol::kStomp))
    write_protocol(out, config::yaml_keys::kStomp, now.stomp);
  if (std::none_of(now.other_listeners.begin(), now.other_listeners.end(),
                   [](const config::Listener& listener) { return listener.websocket; })) {
    return;
  }
  write_yaml_section(out, config::yaml_keys::kWebSocket, now.websocket, [](std::string_view) {});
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
    if (now->max_store_format != UINT32_MAX) out.field("max_store_format", now->max_store_format);
    const Alarms::State alarms = alarm_state(call.node);
    write_yaml_section(out, config::yaml_keys::kLimits, now->limits, [&](std::string_view name) {
      if (name == "memory_watermark") out.field(name, alarms.memory_limit);
      if (name == "disk_free_limit") out.field(name, alarms.disk_limit);
    });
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
