#include "config/model/exchange_rules.h"

#include <charconv>
#include <limits>
#include <utility>

#include "config/model/refusals.h"
#include "config/model/router_settings.h"
#include "config/model/setting_table.h"
#include "protocol/base/words.h"
#include "protocol/erlang_text.h"
#include "protocol/mqtt/topics.h"

namespace leveret::config {
namespace {

using protocol::AmqpError;
using protocol::FieldTable;
using protocol::FieldValue;

constexpr std::string_view kHashHeader = "hash-header";
constexpr std::string_view kHashProperty = "hash-property";
constexpr std::string_view kHistoryLength = "x-recent-history-length";
constexpr std::size_t kHistoryLengthDefault = 20;
constexpr std::string_view kCacheSize = "x-cache-size";
constexpr std::string_view kCacheTtl = "x-cache-ttl";
constexpr std::string_view kCachePersistence = "x-cache-persistence";

std::optional<HashSource::Kind> parse_property(std::string_view name) {
  if (name == "correlation_id") return HashSource::Kind::kCorrelationId;
  if (name == "message_id") return HashSource::Kind::kMessageId;
  if (name == "timestamp") return HashSource::Kind::kTimestamp;
  return std::nullopt;
}

std::optional<AmqpError> check_history_length(FieldTable arguments) {
  const std::optional<FieldValue> value = arguments.find(kHistoryLength);
  const auto length = value ? value->integer() : std::nullopt;
  if (!value || (length && *length > 0)) return std::nullopt;
  const std::string end = ", '" + std::string(kHistoryLength) + "' must be a positive integer";
  return precondition_error("Invalid argument " + erlang_text(*value) + end,
                            "Invalid argument " + readable_text(*value) + end);
}

// As the plugin reads numbers: integers of any width, and text.
std::optional<std::int64_t> positive_number(const FieldValue& value) {
  const auto number = value.string() ? whole_number<std::int64_t>(value.payload) : value.integer();
  return number > 0 ? number : std::nullopt;
}

std::optional<AmqpError> check_deduplication(FieldTable arguments) {
  const std::optional<FieldValue> size = arguments.find(kCacheSize);
  if (!size || !positive_number(*size)) {
    return precondition_error(
        "Missing or invalid argument, 'x-cache-size' must be an integer greater than 0");
  }
  const std::optional<FieldValue> ttl = arguments.find(kCacheTtl);
  if (ttl && !positive_number(*ttl)) {
    return precondition_error("Invalid argument, 'x-cache-ttl' must be an integer greater than 0");
  }
  const std::optional<FieldValue> persistence = arguments.find(kCachePersistence);
  if (!persistence || persistence->string() == "memory") return std::nullopt;
  if (asks_for_disk_cache(arguments)) return std::nullopt;
  return precondition_error(
      "Invalid argument, 'x-cache-persistence' must be either 'disk' or 'memory'");
}

std::optional<AmqpError> check_hop_limit(FieldTable arguments) {
  const std::optional<FieldValue> hops = arguments.find("x-max-hops");
  if (!hops || hops->integer().value_or(0) < 1) {
    return precondition_error(
        "Missing or invalid argument, 'x-max-hops' must be an integer greater than 0");
  }
  for (const std::string name : {"x-downstream-name", "x-downstream-vhost"}) {
    const std::optional<FieldValue> value = arguments.find(name);
    if (value && !value->string())
      return precondition_error("Invalid argument, '" + name + "' must be a string");
  }
  return std::nullopt;
}

}  // namespace

std::optional<AmqpError> check_type_arguments(const ObjectName& exchange, std::string_view type,
                                              FieldTable arguments) {
  type = routing_type_name(type, arguments);
  if (type == "x-router") {
    RouterSettings ignored;
    return read_router_arguments(arguments, &ignored);
  }
  if (type == "x-federation-upstream") return check_hop_limit(arguments);
  if (type == "x-recent-history") return check_history_length(arguments);
  if (type == "x-message-deduplication") return check_deduplication(arguments);
  if (type != "x-consistent-hash") return std::nullopt;
  for (const std::string_view name : {kHashHeader, kHashProperty}) {
    const std::optional<FieldValue> value = arguments.find(name);
    if (!value || value->string()) continue;
    return precondition_error("invalid type '" + std::string(value->type_name()) + "' for arg '" +
                              std::string(name) + "' in exchange '" + std::string(exchange.name) +
                              "' in vhost '" + std::string(exchange.vhost) + "'");
  }
  const std::optional<FieldValue> property = arguments.find(kHashProperty);
  if (!property) return std::nullopt;
  if (arguments.find(kHashHeader)) {
    return precondition_error("hash-header and hash-property are mutually exclusive");
  }
  if (parse_property(*property->string())) return std::nullopt;
  return precondition_error("Unsupported property: " + std::string(*property->string()));
}

HashSource hash_source(FieldTable arguments) {
  if (const std::optional<FieldValue> header = arguments.find(kHashHeader)) {
    return {HashSource::Kind::kHeader, std::string(header->string().value_or(""))};
  }
  const std::optional<FieldValue> property = arguments.find(kHashProperty);
  if (!property) return {};
  return {parse_property(property->string().value_or("")).value_or(HashSource::Kind::kRoutingKey)};
}

std::size_t history_length(FieldTable arguments) {
  const auto length = arguments.get(kHistoryLength).integer();
  return length && *length > 0 ? static_cast<std::size_t>(*length) : kHistoryLengthDefault;
}

DeduplicationSettings deduplication_settings(FieldTable arguments) {
  DeduplicationSettings settings;
  if (const std::optional<FieldValue> size = arguments.find(kCacheSize)) {
    settings.size = static_cast<std::uint64_t>(positive_number(*size).value_or(1));
  }
  if (const std::optional<FieldValue> ttl = arguments.find(kCacheTtl)) {
    settings.ttl_ms = positive_number(*ttl);
  }
  return settings;
}

bool asks_for_disk_cache(FieldTable arguments) {
  return arguments.get(kCachePersistence).string() == "disk";
}

std::optional<AmqpError> check_cache_durability(std::string_view type, bool durable,
                                                FieldTable arguments) {
  if (durable || !asks_for_disk_cache(arguments) ||
      routing_type_name(type, arguments) != "x-message-deduplication") {
    return std::nullopt;
  }
  return precondition_error(
      "Invalid argument, 'x-cache-persistence' can be 'disk' only for a durable exchange");
}

// Erlang's list_to_integer: a sign, then digits.
std::optional<AmqpError> parse_binding_weight(std::string_view key, std::uint32_t* weight) {
  std::string_view digits = key;
  const bool negative = digits.starts_with('-');
  if (negative || digits.starts_with('+')) digits.remove_prefix(1);
  if (digits.empty() || digits.find_first_not_of("0123456789") != std::string_view::npos) {
    return precondition_error("The binding key must be an integer: " + protocol::erlang_binary(key),
                              "The binding key must be an integer: " + readable_text({'S', key}));
  }
  std::uint32_t value = 0;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  const bool too_large = parsed.ec == std::errc::result_out_of_range;
  if (negative || (!too_large && value == 0)) {
    return precondition_error("The binding key must be greater than 0");
  }
  if (too_large) {
    return precondition_error("The binding key must not be greater than " +
                              std::to_string(std::numeric_limits<std::uint32_t>::max()));
  }
  *weight = value;
  return std::nullopt;
}

std::optional<AmqpError> check_mqtt_filter(std::string_view filter) {
  if (protocol::mqtt::has_valid_wildcards(filter)) return std::nullopt;
  return precondition_error(
      "invalid topic filter: expected + as a whole level, and # as the whole last one");
}

std::string_view routing_type_name(std::string_view type, FieldTable arguments) {
  if (type != "x-delayed-message") return type;
  return arguments.string_or("x-delayed-type");
}

}  // namespace leveret::config
