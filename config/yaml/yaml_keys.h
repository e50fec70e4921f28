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
    {"max_bytes", kNumber},
    {"max_channels", kNumber},
    {"max_consumers", kNumber},
    {"max_exchanges", kNumber},
    {"max_bindings", kNumber},
    {"max_publish_rate", kNumber},
    {"max_publish_bytes_rate", kNumber},
};
inline constexpr YamlMapping kVhostLimits{"vhosts", kVhostLimitsKeys};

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

inline constexpr YamlKey kLinkKeys[] = {
    {"name", kText},
    {"vhost", kText},
    {"value", kAnyMapping | kList | kRequired},
    {"maker", kAnyMapping},
};
inline constexpr YamlMapping kLink{"shovels", kLinkKeys};

// These rows are beside their readers; see yaml_settings.h and definition_reader.h.
extern const YamlMapping kVhost, kPermission, kTopicPermission, kPolicy, kExchange, kQueue,
    kBinding;
extern const YamlMapping kLimits, kTls, kHttpAuth, kLdap, kAuth, kAmqp10, kMqtt, kStomp, kWebSocket,
    kReplication, kCluster, kTop;

}  // namespace leveret::config::yaml_keys
