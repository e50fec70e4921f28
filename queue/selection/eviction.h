#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "queue/containers/ready_list.h"
#include "queue/effects.h"
#include "queue/paging/page.h"
#include "queue/paging/paged_messages.h"

namespace leveret::queue {

// A place that is about to be read: `bytes` of the messages from `seq` on stay in memory.
struct Pin {
  std::uint64_t seq = 0;
  std::uint64_t bytes = 0;
};

// Moves messages of one priority level out of memory, for a queue that is not read in order. Such a
// queue has messages in memory anywhere between its pages.
class Eviction {
 public:
  Eviction(ReadyList& ready, PagedMessages& paged, std::size_t level, std::vector<Pin> pins);

  // Drops the copies in memory of pages that a scan has read and not changed. This writes nothing.
  // Stops when it has freed `bytes`. Returns the bytes that it has freed.
  std::uint64_t unload_pages(std::uint64_t bytes = UINT64_MAX, bool or_restorable = false);
  // Frees about `bytes`, the cheapest way first. Returns the bytes that it has freed.
  std::uint64_t page_out(std::uint64_t bytes, const PageSizes& sizes, Effects* effects);

 private:
  // Consecutive messages in memory with no page and no pin among them.
  struct Run {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::uint64_t bytes = 0;
  };
  struct Plan {
    std::vector<Run> runs;
    // Pages that keep messages from being written, because those lie inside the page or are too few
    // for a page of their own.
    std::vector<PageNumber> obstacles;
  };

  Plan plan(std::uint64_t bytes, std::uint64_t page_bytes) const;

  ReadyList& ready_;
  PagedMessages& paged_;
  const std::size_t level_;
  std::vector<Pin> pins_;  // By seq.
};

}  // namespace leveret::queue
