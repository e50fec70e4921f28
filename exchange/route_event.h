#pragma once

#include <cstdint>
#include <vector>

#include "exchange/destination_set.h"

namespace leveret::exchange {

// What has happened to a message at one exchange, for that exchange's counters. A message that its
// first exchange gives straight to queues has no events, so the usual publish pays nothing for
// them.
struct RouteEvent {
  enum class Kind : std::uint8_t {
    kForwarded,  // It came from another exchange, by a binding or as its alternate exchange.
    kUnmatched,  // No binding matched, and there is no alternate exchange.
    kFiltered,   // As kUnmatched, at an exchange or a rule that is meant to leave messages out.
  };

  ExchangeSlot exchange;  // valid in the snapshot that has routed the message
  Kind kind = Kind::kForwarded;
};

using RouteEvents = std::vector<RouteEvent>;

}  // namespace leveret::exchange
