#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

namespace leveret::config {

// Selects the destinations of a message that matches several bindings.
enum class Conflict : std::uint8_t {
  kAll,
  kFirst,   // the highest priority, then the oldest
  kLast,    // the newest
  kReject,  // all, but no two destinations can be bound with one rule
  kShare,   // those with the highest priority in turn
  kLatest,  // as kLast, and a repeated binding counts as new
};

inline constexpr std::uint64_t kExaminedBodyDefault = 1U << 20;

// The settings of an x-router exchange, from its arguments and policies. The last two also apply to
// the rules of other exchanges.
struct RouterSettings {
  Conflict conflict = Conflict::kAll;
  std::string control_queue = {};  // empty: none
  bool declares_queues = false;
  std::optional<std::string> announce_exchange = {};
  std::uint64_t body_bytes_max = kExaminedBodyDefault;  // a larger body is NULL to rules
  bool decompresses = false;  // Rules see a gzip or deflate body decompressed.

  bool operator==(const RouterSettings&) const = default;
};

// Arguments and keys of policies have the same names.
inline constexpr auto kRouterKeys =
    std::to_array<std::string_view>({"x-conflict", "x-control-queue", "x-declare-queues",
                                     "x-announce-exchange", "x-max-examined-body", "x-decompress"});

// Applies one of kRouterKeys, and ignores other keys. Returns null, or a description of the
// expected value if the given one is invalid.
const char* set_router_key(std::string_view key, const protocol::FieldValue& value,
                           RouterSettings* settings);
// Applies all arguments of an exchange.declare. The first invalid one gives error 406.
std::optional<protocol::AmqpError> read_router_arguments(protocol::FieldTable arguments,
                                                         RouterSettings* settings);

}  // namespace leveret::config
