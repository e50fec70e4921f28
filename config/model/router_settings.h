#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

namespace leveret::config {

// Who gets a message that several bindings match.
enum class Conflict : std::uint8_t {
  kAll,
  kFirst,   // the highest priority, then the oldest
  kLast,    // the newest
  kReject,  // all, but no two destinations can be bound with one rule
};

// What an x-router is told by its arguments and policies.
struct RouterSettings {
  Conflict conflict = Conflict::kAll;
  std::string control_queue = {};  // empty: none
  bool declares_queues = false;
  std::optional<std::string> announce_exchange = {};
  std::uint64_t body_bytes_max = 1u << 20;  // a larger body is NULL to rules

  bool operator==(const RouterSettings&) const = default;
};

// Arguments and keys of policies have the same names.
inline constexpr auto kRouterKeys =
    std::to_array<std::string_view>({"x-conflict", "x-control-queue", "x-declare-queues",
                                     "x-announce-exchange", "x-max-examined-body"});

// Sets what the key stands for; other keys than kRouterKeys change nothing. Returns what was
// expected if the value is not that, else null.
const char* set_router_key(std::string_view key, const protocol::FieldValue& value,
                           RouterSettings* settings);
// The same for all arguments of a declare; 406 for the first that is wrong.
std::optional<protocol::AmqpError> read_router_arguments(protocol::FieldTable arguments,
                                                         RouterSettings* settings);

}  // namespace leveret::config
