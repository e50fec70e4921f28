#pragma once

#include <cstdint>
#include <set>

#include "protocol/base/ids.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

struct DiscardBudget;

// The loop on which the queues leveret.discarded of all vhosts live.
inline std::uint16_t home_of_discarded(const Loops& loops) {
  return static_cast<std::uint16_t>(loops.count() - 1);
}

// Evicts the oldest kept messages of all vhosts when they exceed discarded.max_bytes together, or
// when the disk is nearly full. The age limit is simply the TTL of their queues.
//
// Home loop: home_of_discarded().
class DiscardBound {
 public:
  DiscardBound(Loop& loop, DiscardBudget& budget) : loop_(loop), budget_(budget) {}

  // 0: nothing is evicted.
  void set_max_bytes(std::uint64_t max_bytes);
  // The queue has got messages with that sum of queue::stored_bytes_of().
  void note_added(const QueueId& queue, std::uint64_t bytes);
  // Call it in each loop iteration, outside the commands of queues.
  void proceed();
  // Whether proceed() needs another iteration even if nothing else happens.
  bool is_due() const { return is_due_; }

 private:
  void on_tick();
  void recount();
  void evict_some();

  Loop& loop_;
  DiscardBudget& budget_;
  DeadlineTimer tick_{loop_, [this] { on_tick(); }};
  std::set<QueueId> queues_;  // Some may be deleted.
  std::uint64_t max_bytes_ = 0;
  std::uint64_t bytes_ = 0;   // Between recounts, it includes what was consumed or has expired.
  std::uint64_t excess_ = 0;  // bytes that are still to be evicted
  MonotonicMs free_disk_at_ = 0;
  bool is_due_ = false;
};

}  // namespace leveret::server
