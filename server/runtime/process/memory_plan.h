#pragma once

#include <cstdint>

#include "config/settings.h"
#include "queue/paging/page.h"

namespace leveret::server {

// How the memory that this process may use is shared out: the one place that decides it, so that
// what holds messages together stays below the watermark at which publishers are blocked, and that
// below the limit at which the kernel kills. All in bytes. The defaults are those of a large
// machine, for queues that are restored before the configuration has reached their loop.
struct MemoryPlan {
  // From here on publishers are blocked. Resident memory, as the system counts it.
  std::uint64_t watermark = ~std::uint64_t{0};
  // Messages, and what queues and channels note of them: with more, queues move theirs to the disk.
  std::uint64_t paging_budget = 128u << 20;
  // A queue without consumers moves its messages to the disk from here on, even within the budget.
  std::uint64_t unconsumed_backlog = ~std::uint64_t{0};
  // Up to here, new unacked messages get a second for their acks before they are written to pages.
  std::uint64_t unacked_grace = 0;
  // For what paging cannot free, such as open transactions. The MemoryMeter's ceilings lie some
  // steps above it.
  std::uint64_t delivery_budget = std::uint64_t{1} << 60;
  std::uint64_t step = 0;
  // The entries of unacked messages.
  std::uint64_t entries = std::uint64_t{1} << 60;
  // Dead letters, due delayed messages and kept discards that are not durable yet. The second
  // limit is for those that a client has caused.
  std::uint64_t moves = 16U << 20;
  std::uint64_t urgent_moves = 128U << 20;
  // Of a queue beside the disk, and of the pages that it moves. Smaller in a small container, and
  // smaller again when many queues share the budget.
  queue::PageSizes pages;
  // A restart reads all of the journal into memory.
  std::uint64_t journal = 256u << 20;
  // A larger message would take too much of it by itself.
  std::uint64_t message = 128u << 20;
  // Open gathers with the replies that they have collected. These cannot move to the disk.
  std::uint64_t gathers = 128u << 20;
  // The messages that x-recent-history exchanges remember, which cannot either.
  std::uint64_t histories = ~std::uint64_t{0};
  // Output that the sockets of all clients have not taken. With more, output buffers are small.
  std::uint64_t unread_output = ~std::uint64_t{0};
  // The direct replies and returns in that output. With more, their publishers are throttled.
  std::uint64_t unread_replies = ~std::uint64_t{0};
};

// `available`: see available_memory().
MemoryPlan plan_memory(const config::Limits& limits, std::uint64_t available);

}  // namespace leveret::server
