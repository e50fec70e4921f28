#include "queue/store/recovery/interleaved_pages.h"

#include <algorithm>
#include <map>
#include <utility>

#include "queue/message/implicit_priority.h"
#include "queue/removal/kept_dead_letters.h"

namespace leveret::queue::store {

void sort_by_seq(std::vector<Entry>* entries) {
  const auto less = [](const Entry& a, const Entry& b) { return a.seq < b.seq; };
  // As good as always they are in order already.
  if (!std::is_sorted(entries->begin(), entries->end(), less)) {
    std::sort(entries->begin(), entries->end(), less);
  }
}

void InterleavedPages::read(RestoredQueue* restored, std::vector<PageLocation>* gone) {
  for (std::size_t i = 0; i < restored->pages.size(); ++i) {
    Page& page = restored->pages[i];
    page.is_dead = std::ranges::any_of(page.returns, [](const auto& noted) {
      return KeptDeadLetters::reason_in(noted.second.delivery_count).has_value();
    });
    if (page.is_dead) read_page(static_cast<PageNumber>(i + 1), restored, gone);
  }
  const std::vector<bool> overlaps = overlapping(restored->pages);
  for (std::size_t i = 0; i < restored->pages.size(); ++i) {
    if (overlaps[i]) read_page(static_cast<PageNumber>(i + 1), restored, gone);
  }
  sort_by_seq(&restored->entries);
  // A queue that was read in order has few such pages, and is faster without them. With selectors,
  // groups or retries, each of its pages can be one.
  constexpr std::size_t kPagesMax = 32;
  std::size_t pages_read = 0;
  for (bool again = true; std::exchange(again, false);) {
    for (std::size_t i = 0; i < restored->pages.size(); ++i) {
      const Page& page = restored->pages[i];
      if (page.resident || !holds_others(page, restored->entries)) continue;
      if (++pages_read > kPagesMax || page.memory_to_read() > *memory_) return;
      read_page(static_cast<PageNumber>(i + 1), restored, gone);
      sort_by_seq(&restored->entries);
      again = true;
    }
  }
}

std::vector<bool> InterleavedPages::overlapping(const std::vector<Page>& pages) {
  std::map<std::size_t, std::size_t> reaches_furthest;  // of each level, and stays on the disk
  std::vector<bool> overlaps(pages.size());
  for (std::size_t i = 0; i < pages.size(); ++i) {
    const Page& page = pages[i];
    if (page.resident) continue;
    const auto [furthest, first] = reaches_furthest.try_emplace(page.level, i);
    if (first) continue;
    const Page& other = pages[furthest->second];
    const bool overlap = page.alive.first() <= other.alive.last();
    if (overlap && page.count <= other.count) {
      overlaps[i] = true;
      continue;
    }
    overlaps[furthest->second] = overlap;
    furthest->second = i;
  }
  return overlaps;
}

bool InterleavedPages::holds_others(const Page& page, const std::vector<Entry>& entries) {
  const auto between = [&page](std::uint64_t seq) {
    return page.alive.first() < seq && seq < page.alive.last();
  };
  const auto same_level = [&page](const Message& message) {
    const std::size_t priority =
        page.implicit_priorities ? implicit_priority_of(message) : message.priority();
    return priority == page.level || (page.top_level && priority > page.level);
  };
  auto entry =
      std::upper_bound(entries.begin(), entries.end(), page.alive.first(),
                       [](std::uint64_t seq, const Entry& e) { return seq < e.seq.value; });
  for (; entry != entries.end() && between(entry->seq.value); ++entry) {
    if (same_level(*entry->message)) return true;
  }
  return false;
}

void InterleavedPages::read_page(PageNumber number, RestoredQueue* restored,
                                 std::vector<PageLocation>* gone) {
  Page& page = restored->pages[number - 1];
  page.resident = true;
  const bool stays = page.memory_to_read() <= *memory_;
  if (stays) *memory_ -= page.memory_to_read();
  SeqSet read(page.alive.first(), page.alive.last());
  page.body_bytes = 0;
  page.unmeasured = false;
  PageRead found = segments_.salvage(queue_, page.location, note_);
  for (PageMessage& message : found.messages) {
    if (!page.alive.contains(message.seq.value) || read.contains(message.seq.value)) continue;
    read.insert(message.seq.value);
    page.body_bytes += message.message->body_size();
    Entry entry;
    entry.seq = message.seq;
    entry.message = std::move(message.message);
    entry.published_at = message.published_wall_ms;
    entry.delivery_count = message.delivery_count;
    entry.page = number;
    page.apply_return(entry);
    if (stays) {
      restored->entries.push_back(std::move(entry));
      continue;
    }
    restored->offloaded.emplace_back(
        entry.seq, Offloaded{.page = number,
                             .body_size = static_cast<std::uint32_t>(entry.message->body_size()),
                             .delivery_count = entry.delivery_count});
  }
  if (found.error && read.size() < page.alive.size()) read_error_ = found.error;
  page.alive = read;
  page.appended = std::move(read);
  page.count = page.alive.size();
  page.offloaded = stays ? 0 : static_cast<std::uint32_t>(page.count);
  if (page.count == 0) gone->push_back(page.location);
}

}  // namespace leveret::queue::store
