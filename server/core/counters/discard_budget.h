#pragma once

#include <atomic>
#include <cstdint>

namespace leveret::server {

// What the loops share about kept messages; see queues/discards/discard_keeper.h. It is a part of
// the control loop. Any thread.
struct DiscardBudget {
  // Messages since the start.
  std::atomic<std::uint64_t> kept = 0;
  std::atomic<std::uint64_t> not_kept = 0;
  std::atomic<std::uint64_t> evicted = 0;  // for the size bound or for disk space

  // Messages arrive faster than they are evicted.
  std::atomic<bool> is_behind = false;
};

}  // namespace leveret::server
