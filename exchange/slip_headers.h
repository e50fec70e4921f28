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

enum class SlipChange : std::uint8_t {
  kNone,
  kAdvance,      // The first entry of the slip moves to the end of the done steps.
  kMarkRetry,    // kSlipRetryHeader is added.
  kUnmarkRetry,  // kSlipRetryHeader is removed.
};

// Returns the entries of the changed table. Other headers keep their bytes and their order.
// REQUIRES: for kAdvance, the slip is valid and has a next step.
std::string change_slip(protocol::FieldTable headers, SlipChange change);

}  // namespace leveret::exchange
