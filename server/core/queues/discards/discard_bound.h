#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "protocol/base/ids.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

struct DiscardBudget;

// The loop on which the queues leveret.discarded of all vhosts live.
inline std::uint16_t home_of_discarded(const Loops& loops) {
  return static_cast<std::uint16_t>(loops.count() - 1);
}

// Evicts the oldest kept messages of the largest vhost when all vhosts together exceed
// discarded.max_bytes, or when the disk is nearly full. The age limit is simply the TTL of their
// queues.
//
// Unacked messages cannot be evicted. If they exceed the bound, only their own vhost keeps nothing
// new, and each of the others may keep an equal share of the bound.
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
  void announce_full_queues(std::set<QueueId> full);
  std::uint64_t equal_share() const;
  void evict_some();

  Loop& loop_;
  DiscardBudget& budget_;
  DeadlineTimer tick_{loop_, [this] { on_tick(); }};
  std::map<QueueId, std::uint64_t> queues_;  // With their parts of bytes_. Some may be deleted.
  std::set<QueueId> full_queues_;
  std::uint64_t max_bytes_ = 0;
  std::uint64_t bytes_ = 0;   // Between recounts, it includes what was consumed or has expired.
  std::uint64_t excess_ = 0;  // bytes that are still to be evicted
  std::uint64_t disk_excess_ = 0;  // the part of them for which no share is spared
  std::uint64_t tolerated_ = 0;    // bytes above the bound that the last eviction had to leave
  MonotonicMs free_disk_at_ = 0;
  bool is_due_ = false;
};

}  // namespace leveret::server
