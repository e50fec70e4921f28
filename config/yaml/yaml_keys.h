#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "config/listener_kinds.h"
#include "config/model/exchange_types.h"
#include "config/model/policy.h"
#include "config/settings.h"
#include "config/yaml/yaml_reader.h"

// The keys of the configuration. The loader refuses a key without a row, and --config-schema
// prints these tables. A new key also needs a row in docs/configuration.md, which describes it.
namespace leveret::config::yaml_keys {

using enum YamlKey::Form;

inline constexpr auto kDestinationTypes = std::to_array<std::string_view>({"queue", "exchange"});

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

// The settings of the process. Their rows are beside their readers; see yaml_settings.h.
extern const YamlMapping kLimits, kTls, kHttpAuth, kAuth, kAmqp10, kMqtt, kStomp, kWebSocket,
    kReplication, kCluster, kTop;

}  // namespace leveret::config::yaml_keys
