#pragma once

#include <algorithm>
#include <array>
#include <string_view>

// The one list of exchange types: the enumerator, and the name that clients, YAML and the metadata
// database use. For kDirect a file in exchange/ defines kDirectType; see exchange/matcher.h.
#define LEVERET_EXCHANGE_TYPES(TYPE)                     \
  TYPE(kDirect, "direct")                                \
  TYPE(kFanout, "fanout")                                \
  TYPE(kTopic, "topic")                                  \
  TYPE(kHeaders, "headers")                              \
  TYPE(kConsistentHash, "x-consistent-hash")             \
  TYPE(kRandom, "x-random")                              \
  TYPE(kLocalRandom, "x-local-random")                   \
  TYPE(kModulusHash, "x-modulus-hash")                   \
  TYPE(kDelayedMessage, "x-delayed-message")             \
  TYPE(kRecentHistory, "x-recent-history")               \
  TYPE(kMessageDeduplication, "x-message-deduplication") \
  TYPE(kRouter, "x-router")                              \
  TYPE(kMqttTopic, "x-mqtt-topic")                       \
  TYPE(kRoutingSlip, "x-routing-slip")                   \
  TYPE(kFederationUpstream, "x-federation-upstream")

namespace leveret::config {

#define LEVERET_TYPE_NAME(enumerator, name) name,
inline constexpr auto kExchangeTypes =
    std::to_array<std::string_view>({LEVERET_EXCHANGE_TYPES(LEVERET_TYPE_NAME)});
#undef LEVERET_TYPE_NAME

inline constexpr std::string_view kTraceExchange = "amq.rabbitmq.trace";
// Only one vhost has this exchange, and only if EventExchangeSettings say so.
inline constexpr std::string_view kEventExchange = "amq.rabbitmq.event";

// An exchange that every vhost has.
struct PredeclaredExchange {
  std::string_view name;
  std::string_view type;
  bool internal = false;
};
inline constexpr std::array<PredeclaredExchange, 6> kPredeclaredExchanges{{
    {"amq.direct", "direct"},
    {"amq.fanout", "fanout"},
    {"amq.topic", "topic"},
    {"amq.headers", "headers"},
    {"amq.match", "headers"},
    {kTraceExchange, "topic", true},
}};

inline bool is_predeclared_exchange(std::string_view name) {
  return std::any_of(kPredeclaredExchanges.begin(), kPredeclaredExchanges.end(),
                     [name](const PredeclaredExchange& known) { return known.name == name; });
}

}  // namespace leveret::config
