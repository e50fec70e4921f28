#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "config/model/arguments.h"
#include "exchange/content/costly_rule.h"
#include "protocol/base/ids.h"
#include "queue/queue_counts.h"
#include "queue/store/read_outcome.h"
#include "server/core/counters/flow_counts.h"
#include "server/core/counters/series.h"

namespace leveret::server {

struct StreamState {
  std::uint64_t first_offset = 0;
  std::uint64_t next_offset = 0;
  std::uint64_t segments = 0;
  std::map<ConsumerId, std::uint64_t> places;      // the next offset of each consumer that reads
  std::map<std::string, std::uint64_t> positions;  // of the tags that resume
  // The last consumer that was cancelled because its rule exceeded the work limit.
  std::optional<exchange::CostlyRuleRecord::Event> costly_rule = {};

  std::uint64_t lag_of(std::uint64_t offset) const {
    return next_offset - std::clamp(offset, first_offset, next_offset);
  }
  std::uint64_t greatest_lag() const {
    std::uint64_t most = 0;
    for (const auto& [id, offset] : places) most = std::max(most, lag_of(offset));
    return most;
  }
};

// The past samples of a queue. Each is null while its counts have always been 0.
struct QueueHistory {
  std::shared_ptr<const Series> counts;
  std::shared_ptr<const Series> losses;
};

// A queue at one moment, for another thread.
struct QueueState {
  queue::QueueCounts depth;
  queue::QueueBalance balance;
  Counts counts;
  std::uint64_t persistent = 0;  // of those ready and unacknowledged
  std::uint64_t memory = 0;      // bytes, roughly
  MonotonicMs created_at = 0;
  MonotonicMs delivered_at = 0;  // 0: never
  bool could_deliver = false;    // a consumer has room
  double consumer_capacity = 0;  // see ConsumerCapacity; 0 for a queue without consumers
  std::optional<queue::SelectionCounts> selection;
  // Of the first message, if it is in memory.
  std::optional<std::uint64_t> head_timestamp;
  std::optional<MonotonicMs> head_age_ms;
  bool head_is_dead_letter = false;
  bool keeps_purged = false;  // A purge moves the messages to the queue leveret.discarded.
  std::optional<std::string> exclusive_tag;
  std::optional<std::string> active_tag;  // of a single active consumer, which is the oldest
  // Of the consumers that wait because they hold the most while memory is full, the largest.
  struct Holder {
    std::string tag;
    std::uint64_t unacked = 0;
    std::uint64_t bytes = 0;
    bool is_unsent = false;  // The bytes are output that the queue's consumers have not read.
  };
  std::optional<Holder> holder;
  std::vector<std::pair<ConsumerId, std::uint32_t>> unacked_by_consumer;  // oldest first
  // What is left, for the consumers that grant credit.
  std::vector<std::pair<ConsumerId, std::uint32_t>> credit_by_consumer;
  std::vector<ConnectionId> consumer_connections;  // one for each consumer, in no order
  // Of a stream, all of whose messages count as ready, with the bytes of its files.
  std::shared_ptr<const StreamState> stream;
  std::shared_ptr<const QueueLosses> losses;  // null if the queue has dropped nothing
  RuleMisses rule_misses;                     // of its consumers
  std::shared_ptr<const queue::store::ReadOutcome> read_error;  // see ReadErrors::first_of()
  QueueHistory history;

  std::uint64_t messages() const { return depth.ready + depth.unacked; }
  std::uint64_t bytes() const { return depth.ready_bytes + depth.unacked_bytes; }
  // What so many messages of the average size have.
  std::uint64_t bytes_of(std::uint64_t count) const {
    return count >= messages() ? bytes() : bytes() / messages() * count;
  }
};

struct QueueTotals {
  Counts counts;
  queue::Deaths deaths{};
  std::uint64_t lost_dead_letters = 0;

  void operator+=(const QueueTotals& other) {
    counts += other.counts;
    lost_dead_letters += other.lost_dead_letters;
    for (std::size_t fate = 0; fate < deaths.size(); ++fate) {
      for (std::size_t why = 0; why < deaths[fate].size(); ++why)
        deaths[fate][why] += other.deaths[fate][why];
    }
  }
};
using TotalsByType = std::array<QueueTotals, config::kQueueTypes.size()>;

}  // namespace leveret::server
