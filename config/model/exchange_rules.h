#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "config/model/arguments.h"
#include "config/model/exchange_types.h"
#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

// What single exchange types ask of their arguments and binding keys.
namespace leveret::config {

// What an x-consistent-hash exchange takes the hash of.
struct HashSource {
  enum class Kind : std::uint8_t { kRoutingKey, kHeader, kCorrelationId, kMessageId, kTimestamp };

  Kind kind = Kind::kRoutingKey;
  std::string header = {};
};

// What an x-message-deduplication exchange remembers.
struct DeduplicationSettings {
  std::uint64_t size = 1;  // values at most
  std::optional<std::int64_t> ttl_ms = {};
};

// Checks arguments that only exchanges of this type have; to be called for a new exchange, as
// RabbitMQ does not look at them when one that exists is declared again. x-consistent-hash:
// hash-header and hash-property exclude each other, and the property is correlation_id, message_id
// or timestamp; x-recent-history: a length is positive; 406 with RabbitMQ's texts. Where RabbitMQ
// answers 541, to a value that is no string, 406, too. x-message-deduplication: x-cache-size is
// there and positive, x-cache-ttl and x-cache-persistence as its plugin wants them, and see
// check_cache_durability(). x-delayed-message: all that the type asks for that it delays.
std::optional<protocol::AmqpError> check_type_arguments(const ObjectName& exchange,
                                                        std::string_view type,
                                                        protocol::FieldTable arguments);

// How many messages an x-recent-history remembers; 20 if it does not say.
std::size_t history_length(protocol::FieldTable arguments);

// REQUIRES: check_type_arguments() for x-consistent-hash passed.
HashSource hash_source(protocol::FieldTable arguments);

// REQUIRES: check_type_arguments() for x-message-deduplication passed.
DeduplicationSettings deduplication_settings(protocol::FieldTable arguments);

// The policy key for the argument x-cache-persistence.
inline constexpr std::string_view kCachePersistenceKey = "cache-persistence";
// Whether x-cache-persistence is 'disk'.
bool asks_for_disk_cache(protocol::FieldTable arguments);
// 406 if a deduplicating exchange asks for a cache on disk but would not survive a restart itself.
std::optional<protocol::AmqpError> check_cache_durability(std::string_view type, bool durable,
                                                          protocol::FieldTable arguments);

// The weight that the key of a binding to an x-consistent-hash exchange stands for: a decimal
// integer from 1 on, 406 with RabbitMQ's texts for all else. Unlike in RabbitMQ, where a large
// weight takes a lot of memory and time, there is a limit: 4294967295.
std::optional<protocol::AmqpError> parse_binding_weight(std::string_view key,
                                                        std::uint32_t* weight);

// 406 unless + and # stand for whole levels, and # for the last.
std::optional<protocol::AmqpError> check_mqtt_filter(std::string_view filter);

// The type by which an exchange routes: its own, or the one that it delays.
std::string_view routing_type_name(std::string_view type, protocol::FieldTable arguments);

}  // namespace leveret::config
