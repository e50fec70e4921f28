#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

// The headers of a routing slip. Any thread.
namespace leveret::exchange {

inline constexpr std::string_view kSlipHeader = "x-routing-slip";
inline constexpr std::string_view kSlipDoneHeader = "x-routing-slip-done";
// A dead letter has this header while a delayed exchange holds it, so that the end of the delay is
// not taken for a publish.
inline constexpr std::string_view kSlipRetryHeader = "x-routing-slip-retry";
// When dead-lettering replaces the routing key, these two hold the old key and the new one.
inline constexpr std::string_view kSlipDestinationHeader = "x-routing-slip-destination";
inline constexpr std::string_view kSlipDeadLetterKeyHeader = "x-routing-slip-dead-letter-key";

// The views point into the headers.
struct Slip {
  // Names the header that is not an array of texts of at most 255 bytes. Empty if both are valid.
  std::string_view malformed_header;
  std::optional<std::string_view> next_step;
  std::optional<std::string_view> last_done;
};

// A missing or void header counts as an empty array.
Slip read_slip(protocol::FieldTable headers);

// Returns error 406 for a malformed slip.
std::optional<protocol::AmqpError> check_slip(protocol::FieldTable headers);

// Returns the key of the final destination. That is `routing_key`, unless dead-lettering has set
// it.
std::string_view slip_destination(protocol::FieldTable headers, std::string_view routing_key);

// Returns the entries of the table for a dead letter whose key changes from `old_key` to `new_key`.
std::string with_slip_destination(protocol::FieldTable headers, std::string_view old_key,
                                  std::string_view new_key);

enum class SlipChange : std::uint8_t {
  kNone,
  kAdvance,      // The first entry of the slip moves to the end of the done steps.
  kMarkRetry,    // kSlipRetryHeader is added.
  kUnmarkRetry,  // kSlipRetryHeader is removed.
  kRestoreKey,   // The routing key becomes slip_destination(), whose two headers are removed.
  kAdvanceAndRestoreKey,
};

inline bool restores_key(SlipChange change) {
  return change == SlipChange::kRestoreKey || change == SlipChange::kAdvanceAndRestoreKey;
}

// Returns the entries of the changed table. Other headers keep their bytes and their order.
// REQUIRES: to advance, the slip is valid and has a next step.
std::string change_slip(protocol::FieldTable headers, SlipChange change);

}  // namespace leveret::exchange
