#pragma once

#include <string>
#include <string_view>

#include "protocol/field_table.h"

// How MQTT's topics and filters are written as the keys of a topic exchange. A slash becomes a dot,
// so several topics can have one key. With `sparkplug`, the dot of a first level such as "spBv1.0"
// becomes "___", as in RabbitMQ.
namespace leveret::protocol::mqtt {

// Holds the topic of a message whose routing key is ambiguous. Messages are stored with it.
inline constexpr std::string_view kTopicHeader = "x-mqtt-topic";

// These two leave wildcards alone, and return a view of *scratch.
std::string_view key_of_topic(std::string_view topic, bool sparkplug, std::string* scratch);
std::string_view topic_of_key(std::string_view key, bool sparkplug, std::string* scratch);

// Converts a routing or binding key that was written with the opposite value of `sparkplug`.
// Returns an empty string if the key stays as it is.
std::string switched_key(std::string_view key, bool sparkplug);

// Whether `key` is the routing key of this topic or the binding key of this filter, with or without
// Sparkplug.
bool is_key_of(std::string_view key, std::string_view topic_or_filter);

// Returns the value of kTopicHeader, or nothing if it does not belong to the routing key. Any
// publisher can set the header, and dead-lettering can change the key.
std::string_view exact_topic(FieldTable headers, std::string_view routing_key);

}  // namespace leveret::protocol::mqtt
