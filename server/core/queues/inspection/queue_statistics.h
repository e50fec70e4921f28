#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "server/core/counters/consumer_capacity.h"
#include "server/core/counters/counts.h"
#include "server/core/queues/inspection/queue_state.h"

namespace leveret::server {

// The counters of one queue. They are used on the queue's loop only.
class QueueStatistics {
 public:
  explicit QueueStatistics(MonotonicMs now) : created_at_(now) {}

  void count(Count what, std::uint64_t number = 1) { unreported_[what] += number; }
  void count_delivery(Count kind, bool redelivered) { unreported_.add_delivery(kind, redelivered); }
  // `change` is positive for messages that enter the store, and negative for those that leave it.
  void count_persistent(std::int64_t change) { persistent_ += change; }
  // The stored messages, whether they are ready or not.
  std::uint64_t persistent() const {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(persistent_, 0));
  }
  void set_persistent(std::uint64_t messages) { persistent_ = static_cast<std::int64_t>(messages); }
  QueueLosses& losses() {
    if (!losses_) losses_ = std::make_unique<QueueLosses>();
    return *losses_;
  }
  std::vector<Discard> take_unreported_discards() {
    return losses_ ? std::exchange(losses_->discards.unreported, {}) : std::vector<Discard>();
  }
  // Counts those of the deaths that had no dead-letter exchange.
  void count_drops(const queue::Deaths& deaths) {
    constexpr auto kFirst = static_cast<std::size_t>(FlowCount::kRejected);
    for (std::size_t why = 0; why < deaths[0].size(); ++why) {
      if (deaths[0][why] > 0) losses().counts[kFirst + why] += deaths[0][why];
    }
  }

  // The time of the last delivery to a consumer or to a basic.get; 0 if there was none.
  MonotonicMs delivered_at() const { return delivered_at_; }
  void set_delivered_at(MonotonicMs now) { delivered_at_ = now; }

  // Fills in the counters and times of *state, and adds what was counted since the last call to
  // *totals.
  // REQUIRES: state->depth is set.
  void report(QueueState* state, Counts* totals) {
    Counts& counts = state->counts;
    counts = reported_ ? *reported_ : Counts();
    if (unreported_ != Counts() || counts[Count::kReady] != state->depth.ready ||
        counts[Count::kUnacked] != state->depth.unacked) {
      counts += unreported_;
      *totals += std::exchange(unreported_, {});
      counts[Count::kReady] = state->depth.ready;
      counts[Count::kUnacked] = state->depth.unacked;
      if (!reported_) reported_ = std::make_unique<Counts>();
      *reported_ = counts;
      has_changed_ = true;
    }
    state->persistent = static_cast<std::uint64_t>(
        std::clamp<std::int64_t>(persistent_, 0, kDepth.of(state->counts)));
    if (losses_) state->losses = std::make_shared<QueueLosses>(*losses_);
    state->created_at = created_at_;
    state->delivered_at = delivered_at_;
  }

  // Whether a report() since the last call has had new counts.
  bool take_changed() { return std::exchange(has_changed_, false); }
  QueueHistory& history() { return history_; }
  ConsumerCapacity& capacity() { return capacity_; }

 private:
  Counts unreported_;
  std::unique_ptr<Counts> reported_;     // null while all are zero
  std::unique_ptr<QueueLosses> losses_;  // null until the first loss
  std::int64_t persistent_ = 0;
  MonotonicMs delivered_at_ = 0;
  const MonotonicMs created_at_;
  QueueHistory history_;
  ConsumerCapacity capacity_;
  bool has_changed_ = false;
};

}  // namespace leveret::server
