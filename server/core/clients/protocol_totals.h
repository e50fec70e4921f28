#pragma once

#include <array>
#include <cstdint>

#include "server/core/counters/counts.h"
#include "server/core/counters/histogram.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/net/service.h"

namespace leveret::server {

// One protocol's share of a loop's ConnectionTotals. IncomingPublish adds to both.
// AMQP 0-9-1 adds nothing here, which keeps its message path short: its share is the remainder.
struct ProtocolTotals {
  // `counts` and `for_confirm` are those given to ConnectionCounters::add_published().
  void add_published(const Counts& counts, bool for_confirm) {
    published += counts;
    if (for_confirm) published_for_confirm += counts[Count::kPublish];
  }

  Counts published;
  std::uint64_t published_for_confirm = 0;
  SizeHistogram sizes;  // of the bodies given to SocketConnection::note_publish()
};

// One protocol for each metric label other than that of AMQP 0-9-1.
inline constexpr std::array kOtherProtocols{kAmqp10, kMqtt311, kMqtt5, kMqtt31, kStomp12};

// On the thread of `loop` only. REQUIRES: `protocol` is not AMQP 0-9-1.
ProtocolTotals& protocol_totals_of(Loop& loop, const ClientProtocol& protocol);

}  // namespace leveret::server
