#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "config/listener_kinds.h"
#include "config/model/exchange_types.h"
#include "config/model/policy.h"
#include "config/settings.h"
#include "config/yaml/yaml_reader.h"

// Every key of the configuration. The loader refuses a key that is not here, and --config-schema
// prints these tables. A new key also needs a row in docs/configuration.md, which describes it.
namespace leveret::config::yaml_keys {

using enum YamlKey::Form;

// The readers rely on the order of these words.
inline constexpr auto kLogLevels =
    std::to_array<std::string_view>({"trace", "debug", "info", "warning", "error", "warn"});
inline constexpr auto kLogFormats = std::to_array<std::string_view>({"text", "json"});
inline constexpr auto kStampModes =
    std::to_array<std::string_view>({"never", "if_missing", "overwrite"});
inline constexpr auto kDurabilityModes = std::to_array<std::string_view>({"fsync", "os"});
inline constexpr auto kUnknownTypeAnswers =
    std::to_array<std::string_view>({"close_connection", "close_channel"});
inline constexpr auto kQuorumVersions =
    std::to_array<std::string_view>({"rabbitmq_3", "rabbitmq_4"});
inline constexpr auto kDroppedPriorities =
    std::to_array<std::string_view>({"lowest_priority", "highest_priority"});
inline constexpr auto kClientCertificates =
    std::to_array<std::string_view>({"none", "optional", "required"});
inline constexpr auto kLoginSources =
    std::to_array<std::string_view>({"subject", "common_name", "dns", "email", "uri"});
inline constexpr auto kTlsVersions = std::to_array<std::string_view>({"1.2", "1.3"});
inline constexpr auto kHttpMethods = std::to_array<std::string_view>({"get", "post"});
inline constexpr auto kPasswordHashings =
    std::to_array<std::string_view>({"pbkdf2", "sha256", "sha512"});
inline constexpr auto kFollowerModes = std::to_array<std::string_view>({"proxy", "refuse"});
inline constexpr auto kDestinationTypes = std::to_array<std::string_view>({"queue", "exchange"});

inline constexpr auto kAreasKeys = [] {
  std::array<YamlKey, kLogAreas.size()> keys;
  for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = {kLogAreas[i], 0, nullptr, kLogLevels};
  return keys;
}();
inline constexpr YamlMapping kAreas{"logging", kAreasKeys};

inline constexpr YamlKey kHttpListenerKeys[] = {
    {"address", kText},
    {"port", kNumber},
    {"tls", kBoolean},
    {"proxy_protocol", kBoolean},
};
inline constexpr YamlMapping kHttpListener{"listeners", kHttpListenerKeys};

inline constexpr YamlKey kListenerKeys[] = {
    {"address", kText},
    {"port", kNumber},
    {"tls", kBoolean},
    {"proxy_protocol", kBoolean},
    {"protocol", 0, nullptr, kListenerProtocols},
    {"websocket", kBoolean},
};
inline constexpr YamlMapping kListener{"listeners", kListenerKeys};

inline constexpr YamlKey kDurabilityKeys[] = {
    {"interval", kNumber | kRequired},
};
inline constexpr YamlMapping kDurability{"Top-level keys", kDurabilityKeys};

inline constexpr YamlKey kLoggingKeys[] = {
    {"level", 0, nullptr, kLogLevels},
    {"file", kText},
    {"format", 0, nullptr, kLogFormats},
    {"areas", 0, &kAreas},
    {"repeats", kNumber},
    {"audit_file", kText},
    {"console", 0, nullptr, kLogFormats},
};
inline constexpr YamlMapping kLogging{"logging", kLoggingKeys};

inline constexpr YamlKey kRelativeLimitKeys[] = {
    {"relative", kNumber | kRequired},
};
inline constexpr YamlMapping kRelativeLimit{"limits", kRelativeLimitKeys};

inline constexpr YamlKey kLimitsKeys[] = {
    {"frame_max", kNumber},
    {"channel_max", kNumber},
    {"heartbeat", kNumber},
    {"handshake_timeout", kNumber},
    {"max_message_size", kNumber},
    {"connection_max", kNumber},
    {"consumers_per_channel", kNumber},
    {"memory_watermark", kNumber},
    {"disk_free_limit", kNumber, &kRelativeLimit},
    {"paging_budget", kNumber},
    {"output_buffer", kNumber},
    {"read_interval", kNumber},
    {"consumer_timeout", kNumber},
    {"gather_max", kNumber},
    {"gather_memory", kNumber},
};
inline constexpr YamlMapping kLimits{"limits", kLimitsKeys};

inline constexpr YamlKey kCompatibilityKeys[] = {
    {"overflow_drops", 0, nullptr, kDroppedPriorities},
    {"unknown_exchange_type", 0, nullptr, kUnknownTypeAnswers},
    {"rabbitmq_version", kText},
    {"quorum_queues", 0, nullptr, kQuorumVersions},
};
inline constexpr YamlMapping kCompatibility{"compatibility", kCompatibilityKeys};

inline constexpr YamlKey kEventsKeys[] = {
    {"enabled", kBoolean},
    {"vhost", kText},
};
inline constexpr YamlMapping kEvents{"event_exchange", kEventsKeys};

inline constexpr YamlKey kShutdownKeys[] = {{"drain", kNumber}};
inline constexpr YamlMapping kShutdown{"shutdown", kShutdownKeys};

inline constexpr YamlKey kDiscardedKeys[] = {
    {"max_bytes", kNumber},
    {"max_age", kNumber},
};
inline constexpr YamlMapping kDiscarded{"discarded", kDiscardedKeys};

inline constexpr YamlKey kCertificateKeys[] = {
    {"certificate", kText | kRequired},
    {"key", kText | kRequired},
    {"key_password", kText},
};
inline constexpr YamlMapping kCertificate{"tls", kCertificateKeys};

inline constexpr YamlKey kTlsKeys[] = {
    {"certificate", kText | kRequired},
    {"key", kText | kRequired},
    {"key_password", kText},
    {"more_certificates", kList, &kCertificate},
    {"ca", kText},
    {"client_certificates", 0, nullptr, kClientCertificates},
    {"login_from", 0, nullptr, kLoginSources},
    {"min_version", 0, nullptr, kTlsVersions},
    {"max_version", 0, nullptr, kTlsVersions},
    {"verify_depth", kNumber},
    {"ciphers", kText},
    {"cipher_suites", kText},
    {"kernel", kBoolean},
};
inline constexpr YamlMapping kTls{"tls", kTlsKeys};

inline constexpr YamlKey kHttpKeys[] = {
    {"port", kNumber},        {"listeners", kText | kList, &kHttpListener},
    {"tls", 0, &kTls},        {"max_body", kNumber},
    {"timeout", kNumber},     {"allowed_origins", kText | kList},
    {"basic_auth", kBoolean}, {"session_timeout", kNumber},
    {"path_prefix", kText},   {"per_object", kBoolean},
};
inline constexpr YamlMapping kHttp{"management and metrics", kHttpKeys};

inline constexpr YamlKey kHttpAuthKeys[] = {
    {"user_path", kText | kRequired},
    {"vhost_path", kText | kRequired},
    {"resource_path", kText | kRequired},
    {"topic_path", kText},
    {"method", 0, nullptr, kHttpMethods},
    {"ca", kText},
    {"timeout", kNumber},
};
inline constexpr YamlMapping kHttpAuth{"auth.http", kHttpAuthKeys};

inline constexpr YamlKey kSignOnKeys[] = {
    {"authorization_url", kText | kRequired},
    {"token_url", kText | kRequired},
    {"client_id", kText | kRequired},
    {"client_secret", kText},
    {"scopes", kText},
};
inline constexpr YamlMapping kSignOn{"auth.oauth2", kSignOnKeys};

inline constexpr YamlKey kOAuthKeys[] = {
    {"resource_server_id", kText | kRequired},
    {"issuer", kText},
    {"jwks_url", kText},
    {"key_files", kText | kList},
    {"ca", kText},
    {"algorithms", kText | kList},
    {"scope_prefix", kText},
    {"additional_scopes_key", kText},
    {"preferred_username_claims", kText | kList},
    {"scope_aliases", kAnyMapping},
    {"verify_aud", kBoolean},
    {"require_exp", kBoolean},
    {"sign_on", 0, &kSignOn},
};
inline constexpr YamlMapping kOAuth{"auth.oauth2", kOAuthKeys};

inline constexpr YamlKey kAuthKeys[] = {
    {"backends", kList, nullptr, kAuthBackends},
    {"mechanisms", kList, nullptr, kAuthMechanisms},
    {"password_hashing", 0, nullptr, kPasswordHashings},
    {"http", 0, &kHttpAuth},
    {"oauth2", 0, &kOAuth},
    {"proxy", kText},
    {"no_proxy", kText | kList},
};
inline constexpr YamlMapping kAuth{"auth", kAuthKeys};

inline constexpr YamlKey kAnonymousKeys[] = {
    {"user", kText | kRequired},
    {"password", kText | kRequired},
};
inline constexpr YamlMapping kAnonymous{"mqtt", kAnonymousKeys};

inline constexpr YamlKey kAmqp10Keys[] = {
    {"vhost", kText},
    {"anonymous", kBoolean, &kAnonymous},
    {"sessions_per_connection", kNumber},
    {"links_per_session", kNumber},
};
inline constexpr YamlMapping kAmqp10{"amqp10", kAmqp10Keys};

inline constexpr YamlKey kMqttKeys[] = {
    {"vhost", kText},
    {"exchange", kText},
    {"anonymous", kBoolean, &kAnonymous},
    {"certificate_login", kBoolean},
    {"disconnect_on_unauthorized", kBoolean},
    {"quorum_queues", kBoolean},
    {"literal_dots", kBoolean},
    {"sparkplug", kBoolean},
    {"prefetch", kNumber},
    {"receive_max", kNumber},
    {"topic_alias_max", kNumber},
    {"keep_alive_max", kNumber},
    {"will_grace", kNumber},
    {"session_expiry_max", kNumber},
    {"packet_max_before_login", kNumber},
    {"packet_max", kNumber},
    {"subscriptions_per_client", kNumber},
    {"session_max_messages", kNumber},
    {"session_max_bytes", kNumber},
    {"retained_max_messages", kNumber},
    {"retained_max_bytes", kNumber},
};
inline constexpr YamlMapping kMqtt{"mqtt", kMqttKeys};

inline constexpr YamlKey kStompKeys[] = {
    {"vhost", kText},
    {"topic_exchange", kText},
    {"anonymous", kBoolean, &kAnonymous},
    {"certificate_login", kBoolean},
    {"implicit_connect", kBoolean},
    {"nack_requeues", kBoolean},
    {"frame_max_before_login", kNumber},
    {"frame_max", kNumber},
    {"subscriptions_per_client", kNumber},
};
inline constexpr YamlMapping kStomp{"stomp", kStompKeys};

inline constexpr YamlKey kWebSocketKeys[] = {
    {"amqp_path", kText},
    {"mqtt_path", kText},
    {"stomp_path", kText},
    {"allowed_origins", kText | kList},
    {"stomp_binary_frames", kBoolean},
};
inline constexpr YamlMapping kWebSocket{"websocket", kWebSocketKeys};

inline constexpr YamlKey kReplicationKeys[] = {
    {"listen", kText},
    {"secret", kText},
    {"secret_file", kText},
};
inline constexpr YamlMapping kReplication{"replication", kReplicationKeys};

inline constexpr YamlKey kClusterKeys[] = {
    {"name", kText | kRequired},
    {"node", kText | kRequired},
    {"nodes", kAnyMapping | kRequired},
    {"listen", kText},
    {"secret", kText},
    {"secret_file", kText},
    {"election_timeout", kNumber},
    {"handover_limit", kNumber},
    {"clients", 0, nullptr, kFollowerModes},
    {"prefer", kText},
};
inline constexpr YamlMapping kCluster{"cluster", kClusterKeys};

inline constexpr YamlKey kVhostLimitsKeys[] = {
    {"max_connections", kNumber},
    {"max_queues", kNumber},
    {"max_publish_rate", kNumber},
    {"max_publish_bytes_rate", kNumber},
};
inline constexpr YamlMapping kVhostLimits{"vhosts", kVhostLimitsKeys};

inline constexpr YamlKey kVhostKeys[] = {
    {"name", kText},
    {"description", kText},
    {"tags", kText | kList},
    {"limits", 0, &kVhostLimits},
    {"default_queue_type", 0, nullptr, kQueueTypes},
    {"protected_from_deletion", kBoolean},
    {"tracing", kBoolean},
};
inline constexpr YamlMapping kVhost{"vhosts", kVhostKeys};

inline constexpr YamlKey kUserLimitsKeys[] = {
    {"max_connections", kNumber},
    {"max_channels", kNumber},
    {"max_publish_rate", kNumber},
    {"max_publish_bytes_rate", kNumber},
};
inline constexpr YamlMapping kUserLimits{"users", kUserLimitsKeys};

inline constexpr YamlKey kUserKeys[] = {
    {"name", kText},         {"password", kText},         {"password_hash", kText},
    {"password_env", kText}, {"password_file", kText},    {"hashing_algorithm", kText},
    {"tags", kText | kList}, {"limits", 0, &kUserLimits},
};
inline constexpr YamlMapping kUser{"users", kUserKeys};

inline constexpr YamlKey kPermissionKeys[] = {
    {"user", kText | kRequired},      {"vhost", kText},
    {"configure", kText | kRequired}, {"write", kText | kRequired},
    {"read", kText | kRequired},
};
inline constexpr YamlMapping kPermission{"permissions", kPermissionKeys};

inline constexpr YamlKey kTopicPermissionKeys[] = {
    {"user", kText | kRequired},     {"vhost", kText},
    {"exchange", kText | kRequired}, {"write", kText | kRequired},
    {"read", kText | kRequired},
};
inline constexpr YamlMapping kTopicPermission{"topic_permissions", kTopicPermissionKeys};

inline constexpr YamlKey kPolicyKeys[] = {
    {"name", kText},
    {"vhost", kText},
    {"pattern", kText | kRequired},
    {"apply-to", 0, nullptr, kApplyToNames},
    {"priority", kNumber},
    {"merge", kBoolean},
    {"definition", kPolicyDefinition | kRequired},
};
inline constexpr YamlMapping kPolicy{"policies and operator_policies", kPolicyKeys};

inline constexpr YamlKey kExchangeKeys[] = {
    {"name", kText},
    {"vhost", kText},
    {"type", 0, nullptr, kExchangeTypes},
    {"durable", kBoolean},
    {"auto_delete", kBoolean},
    {"internal", kBoolean},
    {"arguments", kExchangeArguments},
};
inline constexpr YamlMapping kExchange{"exchanges", kExchangeKeys};

inline constexpr YamlKey kQueueKeys[] = {
    {"name", kText},
    {"vhost", kText},
    {"durable", kBoolean},
    {"auto_delete", kBoolean},
    {"arguments", kQueueArguments},
};
inline constexpr YamlMapping kQueue{"queues", kQueueKeys};

inline constexpr YamlKey kLinkKeys[] = {
    {"name", kText},
    {"vhost", kText},
    {"value", kAnyMapping | kList | kRequired},
    {"maker", kAnyMapping},
};
inline constexpr YamlMapping kLink{"shovels", kLinkKeys};

inline constexpr YamlKey kBindingKeys[] = {
    {"source", kText | kRequired},
    {"vhost", kText},
    {"destination", kText | kRequired},
    {"destination_type", 0, nullptr, kDestinationTypes},
    {"routing_key", kText},
    {"arguments", kAnyMapping},
};
inline constexpr YamlMapping kBinding{"bindings", kBindingKeys};

inline constexpr YamlKey kTopKeys[] = {
    {"listeners", kText | kList, &kListener},
    {"data_dir", kText},
    {"durability", 0, &kDurability, kDurabilityModes},
    {"loops", kNumber},
    {"logging", 0, &kLogging},
    {"limits", 0, &kLimits},
    {"compatibility", 0, &kCompatibility},
    {"loopback_users", kText | kList},
    {"trusted_proxies", kText | kList},
    {"default_queue_type", 0, nullptr, kQueueTypes},
    {"add_timestamp", 0, nullptr, kStampModes},
    {"add_routing_node", 0, nullptr, kStampModes},
    {"definitions", kText | kList},
    {"include", kText | kList},
    {"vhosts", kText | kNamedList, &kVhost},
    {"users", kNamedList, &kUser},
    {"permissions", kList, &kPermission},
    {"topic_permissions", kList, &kTopicPermission},
    {"policies", kNamedList, &kPolicy},
    {"operator_policies", kNamedList, &kPolicy},
    {"exchanges", kText | kNamedList, &kExchange},
    {"queues", kText | kNamedList, &kQueue},
    {"bindings", kList, &kBinding},
    {"shovels", kNamedList, &kLink},
    {"tls", 0, &kTls},
    {"auth", 0, &kAuth},
    {"management", kBoolean, &kHttp},
    {"metrics", kBoolean, &kHttp},
    {"replication", 0, &kReplication},
    {"cluster", 0, &kCluster},
    {"amqp10", kBoolean, &kAmqp10},
    {"mqtt", 0, &kMqtt},
    {"stomp", 0, &kStomp},
    {"websocket", 0, &kWebSocket},
    {"event_exchange", kBoolean, &kEvents},
    {"discarded", kBoolean, &kDiscarded},
    {"shutdown", 0, &kShutdown},
    {"federation_upstreams", kNamedList, &kLink},
    {"federation_upstream_sets", kNamedList, &kLink},
};
inline constexpr YamlMapping kTop{"Top-level keys", kTopKeys};

}  // namespace leveret::config::yaml_keys
