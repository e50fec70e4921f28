#include "config/rabbitmq/rabbitmq_conf_leftovers.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

// `prefix` is the beginning of a key, and `text` continues a sentence that begins with the key.
struct LeftoverRule {
  std::string_view prefix;
  std::string_view text;
};

constexpr std::string_view kNoMeaning = "has no meaning here";
constexpr std::string_view kQuota =
    "is not enforced: Leveret has no such limit in rabbitmq.conf. Use vhost limits, user limits "
    "or operator policies.";
constexpr std::string_view kUseConnectionMax = "is not enforced: set connection_max";
constexpr std::string_view kStaysOn = "has no effect: this type cannot be turned off";
constexpr std::string_view kNoClientCertificate =
    "has no effect: Leveret presents no certificate to the auth service";

// Ignoring these keys gives nobody more access. They take precedence over kGuardedPrefixes.
constexpr auto kHarmlessKeys = std::to_array<LeftoverRule>({
    {"amqp1_0.convert_", "has no effect: headers and application properties are always converted"},
    {"amqp_client.ssl_options.", "has no effect: set the TLS options in the URI of each link"},
    {"auth_cache.", "has no effect: a connection keeps the auth service's answers for one minute"},
    {"auth_http.connection_timeout", "has no effect: auth_http.request_timeout covers connecting"},
    {"auth_http.ssl_options.certfile", kNoClientCertificate},
    {"auth_http.ssl_options.keyfile", kNoClientCertificate},
    {"auth_http.ssl_options.password", kNoClientCertificate},
    {"auth_oauth2.resource_server_type", "has no effect: authorization_details is not read"},
    {"channel_max_per_node", kQuota},
    {"cluster_exchange_limit", kQuota},
    {"cluster_queue_limit", kQuota},
    {"credentials_obfuscation.", kNoMeaning},
    {"definitions.hashing.", kNoMeaning},
    {"definitions.tls.", kNoMeaning},
    {"deprecated_features.permit.amqp_address_v1", "has no effect: both address forms always work"},
    {"exchange_types.", kStaysOn},
    {"log.file.rotation.", "has no effect: use logrotate with `leveretctl rotate_logs`"},
    {"management.listener.server.", kNoMeaning},
    {"management.oauth_disable_basic_auth",
     "has no effect: set management.disable_basic_auth to refuse passwords"},
    {"management.restrictions.quorum_queue_replica_operations.", kNoMeaning},
    {"mqtt.ignore_colons_in_username", "has no effect: a colon in a user name selects the vhost"},
    {"mqtt.max_connections", kUseConnectionMax},
    {"mqtt.retained_message_store", "has no effect: retained messages are always stored on disk"},
    {"queue_types.", kStaysOn},
    {"ranch_connection_max", kUseConnectionMax},
    {"runtime_parameters.limits.", kQuota},
    {"ssl_allow_poodle_attack", kNoMeaning},
    {"ssl_handshake_timeout", "has no effect: handshake_timeout covers the TLS handshake"},
    {"ssl_options.crl_sources.", "has no effect: set ssl_options.crlfile"},
    {"stomp.max_connections", kUseConnectionMax},
    {"vhost_max", kQuota},
    {"web_amqp.", "has no effect: in a YAML file, add a listener with `websocket: true`"},
    {"web_mqtt.max_connections", kUseConnectionMax},
    {"web_mqtt.ssl.max_connections", kUseConnectionMax},
    {"web_mqtt.tcp.max_connections", kUseConnectionMax},
    {"web_stomp.max_connections", kUseConnectionMax},
    {"web_stomp.ssl.max_connections", kUseConnectionMax},
    {"web_stomp.tcp.max_connections", kUseConnectionMax},
});

// Tuning of RabbitMQ's HTTP server, as the last part of a key.
constexpr auto kHttpTuning = std::to_array<std::string_view>(
    {".backlog", ".compress", ".idle_timeout", ".inactivity_timeout", ".max_keepalive",
     ".request_timeout", ".shutdown_timeout"});

// Switches that restrict access when they are true.
constexpr auto kRestrictingSwitches = std::to_array<LeftoverRule>({
    {"prometheus.authentication.enabled",
     "cannot be honoured: Leveret serves metrics without a login. Remove the key, and limit access "
     "with prometheus.tcp.ip or with client certificates."},
    {"management.restrictions.operator_policy_changes.disabled",
     "cannot be honoured: administrators can always create operator policies. Remove the key if "
     "that is acceptable."},
    {"web_stomp.use_http_auth",
     "cannot be honoured: Leveret does not read the Authorization header of a WebSocket, so these "
     "clients would be anonymous. Remove the key, and send login and passcode in CONNECT."},
    {"web_mqtt.use_http_auth",
     "cannot be honoured: Leveret does not read the Authorization header of a WebSocket, so these "
     "clients would be anonymous. Remove the key, and send user name and password in CONNECT."},
});

// Any key that begins like this may restrict access, also one of a future RabbitMQ.
constexpr std::string_view kMayRestrict =
    "is not supported, and ignoring it could allow more access than the file intends. Correct the "
    "key, or remove it.";
constexpr auto kGuardedPrefixes = std::to_array<LeftoverRule>({
    {"credential_validator",
     "cannot be honoured: Leveret does not check new passwords against rules. Remove the key if "
     "that is acceptable."},
    {"trust_store",
     "cannot be honoured: Leveret has no list of allowed client certificates. Put the certificates "
     "of the issuers in ssl_options.cacertfile, and remove the key."},
    {"definitions.https",
     "cannot be honoured: Leveret reads definitions from local files only. Use load_definitions."},
    {"mqtt.ssl_cert_client_id_from",
     "cannot be honoured: Leveret does not compare client IDs with certificates. Remove the key if "
     "that is acceptable."},
    {"anonymous", kMayRestrict},
    {"auth", kMayRestrict},
    {"default_pass", kMayRestrict},
    {"default_perm", kMayRestrict},
    {"default_user", kMayRestrict},
    {"definitions", kMayRestrict},
    {"http_dispatch", kMayRestrict},
    {"listener", kMayRestrict},
    {"load_def", kMayRestrict},
    {"loopback", kMayRestrict},
    {"management.listener", kMayRestrict},
    {"management.restrictions", kMayRestrict},
    {"management.ssl", kMayRestrict},
    {"management.tcp", kMayRestrict},
    {"mqtt.allow", kMayRestrict},
    {"mqtt.default_", kMayRestrict},
    {"mqtt.listener", kMayRestrict},
    {"mqtt.ssl", kMayRestrict},
    {"prometheus.auth", kMayRestrict},
    {"prometheus.ssl", kMayRestrict},
    {"prometheus.tcp", kMayRestrict},
    {"rabbit.", kMayRestrict},
    {"rabbitmq_default_", kMayRestrict},
    {"ssl", kMayRestrict},
    {"stomp.default_pass", kMayRestrict},
    {"stomp.default_user", kMayRestrict},
    {"stomp.listener", kMayRestrict},
    {"stomp.ssl", kMayRestrict},
    {"tls", kMayRestrict},
    {"web_mqtt.allow", kMayRestrict},
    {"web_mqtt.ssl", kMayRestrict},
    {"web_mqtt.tcp.i", kMayRestrict},
    {"web_stomp.allow", kMayRestrict},
    {"web_stomp.ssl", kMayRestrict},
    {"web_stomp.tcp.i", kMayRestrict},
});

// RabbitMQ refuses a misspelt key. A typo in one of these would leave the broker open.
constexpr auto kCriticalKeys = std::to_array<std::string_view>(
    {"default_user", "default_pass", "load_definitions", "loopback_users", "proxy_protocol",
     "auth_backends.1", "auth_mechanisms.1", "listeners.tcp", "listeners.tcp.1",
     "listeners.tcp.default", "ssl_options.verify", "management.tcp.ip", "prometheus.tcp.ip",
     "management.disable_basic_auth", "management.load_definitions", "mqtt.allow_anonymous",
     "anonymous_login_user", "stomp.default_user"});

template <typename Rules>
const LeftoverRule* rule_for(const Rules& rules, std::string_view key) {
  for (const LeftoverRule& rule : rules) {
    if (key.starts_with(rule.prefix)) return &rule;
  }
  return nullptr;
}

bool tunes_http(std::string_view key) {
  return (key.starts_with("management.") || key.starts_with("prometheus.") ||
          key.starts_with("web_")) &&
         std::any_of(kHttpTuning.begin(), kHttpTuning.end(),
                     [key](std::string_view end) { return key.ends_with(end); });
}

// Whether the setting asks for what Leveret does anyway.
bool changes_nothing(const ConfSettings& conf, const ConfSetting& setting) {
  if (rule_for(kRestrictingSwitches, setting.key) != nullptr) return !conf.boolean(setting);
  if (setting.key == "credential_validator.validation_backend")
    return setting.value == "rabbit_credential_validator_accept_everything";
  return setting.value == "none" && setting.key.ends_with("ssl_options") &&
         conf.peek(setting.key + ".") == nullptr;
}

void report_leftover(ConfSettings& conf, const ConfSetting& setting) {
  if (changes_nothing(conf, setting)) return;
  if (tunes_http(setting.key)) return conf.note(setting, std::string(kNoMeaning));
  if (const LeftoverRule* rule = rule_for(kHarmlessKeys, setting.key))
    return conf.note(setting, std::string(rule->text));
  if (const LeftoverRule* rule = rule_for(kRestrictingSwitches, setting.key))
    conf.fail(setting, std::string(rule->text));
  const std::string key = lower_case(setting.key);
  if (const LeftoverRule* rule = rule_for(kGuardedPrefixes, key))
    conf.fail(setting, std::string(rule->text));
  if (const std::string_view meant = nearest_name(key, kCriticalKeys); !meant.empty())
    conf.fail(setting, "is not a known key. Did you mean " + std::string(meant) + "?");
  conf.note(setting, std::string(kNoMeaning));
}

}  // namespace

void report_leftovers(ConfSettings& conf) {
  for (const ConfSetting* setting : conf.rest()) report_leftover(conf, *setting);
}

}  // namespace leveret::config
