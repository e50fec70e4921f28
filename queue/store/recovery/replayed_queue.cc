#include "queue/store/recovery/replayed_queue.h"

#include <algorithm>

namespace leveret::queue::store {

Page* page_with(ReplayedQueue& queue, std::uint64_t seq) {
  // Nearly always the last page that begins before it; pages of other priorities may begin later.
  const auto at =
      std::upper_bound(queue.pages.begin(), queue.pages.end(), seq,
                       [](std::uint64_t s, const Page& page) { return s < page.alive.first(); });
  for (auto i = at - queue.pages.begin(); i-- > 0;) {
    const auto index = static_cast<std::size_t>(i);
    if (queue.last_so_far[index] < seq) return nullptr;
    if (queue.pages[index].alive.contains(seq)) return &queue.pages[index];
  }
  return nullptr;
}

void take_from_page(Page* page, std::uint64_t seq) {
  page->alive.erase(seq);
  // How large it was is known when the page is read.
  page->forget_bytes();
  --page->count;
}

void settle_replayed(ReplayedQueue& queue, std::uint64_t first, std::uint64_t count) {
  // From here on a run of settlements is looked up the other way round.
  constexpr std::uint64_t kLongRun = 4096;
  // No queue has given out greater ones.
  const std::uint64_t end = std::min(first + count, std::max(first, queue.last_seq + 1));
  if (end - first > kLongRun) {
    boost::unordered::erase_if(
        queue.alive, [&](const auto& entry) { return entry.first >= first && entry.first < end; });
    for (Page& page : queue.pages) {
      const SeqSet before = page.alive;
      before.for_each_run([&](std::uint64_t begin, std::uint64_t length) {
        for (std::uint64_t seq = std::max(begin, first); seq < std::min(begin + length, end);
             ++seq) {
          take_from_page(&page, seq);
        }
      });
    }
    return;
  }
  for (std::uint64_t seq = first; seq < end; ++seq) {
    if (queue.alive.erase(seq) > 0 || queue.pages.empty()) continue;
    if (Page* page = page_with(queue, seq)) take_from_page(page, seq);
  }
}

}  // namespace leveret::queue::store
