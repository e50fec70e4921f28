#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/paging/page.h"
#include "queue/store/recovery/alive_messages.h"

namespace leveret::queue::store {

// What the saved state and the journal so far say about one queue.
struct ReplayedQueue {
  AlivePlaces alive;
  std::uint64_t last_seq = 0;
  std::uint64_t delivered_up_to = 0;
  std::vector<Page> pages;                 // by first seq
  std::vector<std::uint64_t> last_so_far;  // the greatest seq of pages up to each
  std::vector<bool> in_journal;            // for each page: the journal has copies of its messages
  // By seq: ReturnNote::retry_after_ms, if that is newer than the record of the message.
  boost::unordered_flat_map<std::uint64_t, std::optional<std::int64_t>> retries;
};

// Returns null if the message is alive in no page.
Page* page_with(ReplayedQueue& queue, std::uint64_t seq);
void take_from_page(Page* page, std::uint64_t seq);
// Removes consecutive messages, wherever they are.
void settle_replayed(ReplayedQueue& queue, std::uint64_t first, std::uint64_t count);

}  // namespace leveret::queue::store
