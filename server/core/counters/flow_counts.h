#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "protocol/base/clock.h"
#include "server/core/counters/counts.h"
#include "server/core/counters/discard_tally.h"
#include "server/core/counters/rule_misses.h"

// Where messages go between their publish and their delivery, and where they get lost. Most
// exchanges and queues never need these counts, so they are kept apart from `Count`.
namespace leveret::server {

// Another way to index Counts. A count that does not apply to an object stays 0.
enum class FlowCount : std::uint8_t {
  // Of an exchange.
  kPublished,      // by clients
  kFromExchanges,  // by a binding, or as an alternate exchange
  kDeadLettersIn,
  kRouted,      // given to at least one binding, or to the alternate exchange
  kUnmatched,   // all others
  kUnroutable,  // published here and dropped, except for what a filter has left out
  // Of a queue.
  kEnqueued,
  // Dropped for lack of a dead-letter exchange. These four are in the order of DeadLetterReason.
  kRejected,
  kExpired,
  kOverflowed,
  kOverDeliveryLimit,
  kDeadLettersLost,  // sent to the dead-letter exchange, and taken by no queue
  // These two are gauges.
  kBacklog,  // ready messages of queues that are not streams
  kInStreams,
};

inline constexpr CountSelector kReceived{FlowCount::kPublished, FlowCount::kFromExchanges,
                                         FlowCount::kDeadLettersIn};
inline constexpr CountSelector kDiscarded{FlowCount::kRejected, FlowCount::kExpired,
                                          FlowCount::kOverflowed, FlowCount::kOverDeliveryLimit};

// What a queue has dropped since its creation or the broker's start.
struct QueueLosses {
  enum class Cause : std::uint8_t {
    kNoExchange,
    kNoRoute,
    kRefused,  // by a full queue
    kCycle,
    // These two are intended.
    kDuplicate,
    kFiltered,
  };

  Counts counts;  // FlowCounts
  DiscardTally discards;
  // Of the last lost dead letter.
  std::string exchange;
  std::string routing_key;
};

struct UnroutablePublisher {
  std::string user;
  std::string label;       // see client_label()
  std::string connection;  // its name; empty for a request of the management API
};

// Unroutable messages with one routing key from one publisher.
struct UnroutableKey {
  std::string routing_key;
  // Null for delayed messages, whose publisher is not known when their delay ends.
  std::shared_ptr<const UnroutablePublisher> publisher;
  std::uint64_t count = 0;  // since this entry came into the list
  MonotonicMs last_at = 0;
};

// What was counted at an exchange, apart from its publishes.
struct ExchangeFlow {
  static constexpr std::size_t kKeysKept = 5;

  // REQUIRES: `later` was counted after this.
  void operator+=(const ExchangeFlow& later);

  Counts counts;                          // FlowCounts, without kPublished and kRouted
  std::vector<UnroutableKey> unroutable;  // newest first; at most kKeysKept
  DiscardTally discards = {};             // operator+=() adds only the totals
  RuleMisses rule_misses = {};            // operator+=() leaves these out
};

}  // namespace leveret::server
