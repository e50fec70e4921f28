#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "queue/paging/paged_messages.h"
#include "queue/selection/retry_waits.h"

// Reading and writing pages anywhere in a level. The pages that a level lists never overlap, but
// offloaded messages may lie anywhere.
namespace leveret::queue {

std::size_t PagedMessages::index_reaching(std::size_t level, std::uint64_t seq) const {
  const auto& numbers = ready_.pages(level);
  const auto found = std::partition_point(numbers.begin(), numbers.end(), [&](PageNumber number) {
    return find_page(number)->alive.last() < seq;
  });
  return static_cast<std::size_t>(found - numbers.begin());
}

const Page* PagedMessages::page_reaching(std::size_t level, std::uint64_t seq) const {
  const auto& numbers = ready_.pages(level);
  const std::size_t index = index_reaching(level, seq);
  return index == numbers.size() ? nullptr : find_page(numbers[index]);
}

PagedMessages::Located PagedMessages::locate(std::size_t level, std::uint64_t from) const {
  Located found;
  found.entry = ready_.first_from(level, MessageSeq(from));
  if (found.entry != nullptr) found.seq = found.entry->seq.value;
  if (table_.count == 0 || found.seq == from) return found;
  if (ready_.first_offloaded(level) < found.seq) {
    const std::uint64_t seq = table_.offloaded->first_ready(level, from);
    if (seq < found.seq) found = {seq, nullptr, find_offloaded(seq)->page};
  }
  const auto& numbers = ready_.pages(level);
  for (std::size_t i = index_reaching(level, from); i < numbers.size(); ++i) {
    const Page& page = *find_page(numbers[i]);
    if (page.alive.first() > found.seq) break;
    const auto seq = page.alive.first_from(from);
    if (!seq) continue;
    if (*seq < found.seq) found = {*seq, nullptr, page.number};
    break;
  }
  return found;
}

bool PagedMessages::fetch(PageNumber number, Effects* effects) {
  Page& page = *table_.find(number);
  if (page.run != nullptr) {
    page.fetched = page.unchanged = true;
    load(page, alive_in_run(page));
    if (page.failed) table_.pages.erase(number);
    return true;
  }
  if (page.fetched) return false;
  // A thousand consumers must not have a thousand pages read at the same time.
  constexpr std::size_t kFetchesMax = 4;
  std::erase_if(fetching_, [this](PageNumber other) {
    const Page* under_way = find_page(other);
    return under_way == nullptr || !under_way->loading;
  });
  if (fetching_.size() >= kFetchesMax) return false;
  fetching_.push_back(number);
  page.fetched = true;
  page.unchanged = !page.resident;
  request_read(page, effects);
  return false;
}

void PagedMessages::fetch_to_merge(PageNumber number, Effects* effects) {
  Page& page = *table_.find(number);
  if (page.run != nullptr || page.fetched) return;
  fetch(number, effects);
  page.unchanged = false;
}

void PagedMessages::note_changed(const Entry& entry) {
  Page* page = page_of(entry);
  if (page == nullptr) return;
  page->unchanged = false;
  if (entry.redelivered) page->note_return(entry);
}

std::vector<const Page*> PagedMessages::unchanged_pages(std::size_t level,
                                                        bool or_restorable) const {
  std::vector<const Page*> found;
  for (const auto& [number, page] : table_.pages) {
    if (page->level == level && page->resident && page->stored &&
        (page->unchanged || (or_restorable && !page->amended)))
      found.push_back(page.get());
  }
  return found;
}

std::uint64_t PagedMessages::unload(PageNumber number) {
  Page& page = *table_.find(number);
  SeqSet alive = page.alive.trimmed();
  const Page* next = page_reaching(page.level, alive.first());
  if (next != nullptr && next->alive.first() <= alive.last()) return 0;
  // Each message of the page must be ready, and no other may lie between them. The messages of
  // a page that was read for expiry may lie there without being loose yet.
  ready_.loosen(page.level);
  const auto& loose = ready_.loose(page.level);
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  const auto end = loose.upper_bound(alive.last());
  for (auto at = loose.lower_bound(alive.first()); at != end; ++at, ++count) {
    if (at->page != number) return 0;
    bytes += at->message->footprint();
  }
  if (count != page.count) return 0;
  ready_.take_loose(page.level, alive.first(), alive.last());
  ready_.insert_page_at(page.level, index_reaching(page.level, alive.first()), number);
  note_unloaded(page, std::move(alive));
  return bytes;
}

void PagedMessages::page_out_loose(std::size_t level, std::uint64_t first, std::uint64_t last,
                                   Effects* effects) {
  std::uint64_t unused = 0;
  const PageNumber number =
      move_to_page(level, ready_.take_loose(level, first, last), &unused, effects);
  ready_.insert_page_at(level, index_reaching(level, first), number);
}

OffloadedMessages& PagedMessages::start_offloading() {
  if (!table_.offloaded) table_.offloaded = std::make_unique<OffloadedMessages>(table_, ready_);
  return *table_.offloaded;
}

Page* PagedMessages::first_offloaded_page(std::size_t level) const {
  const std::uint64_t seq = ready_.first_offloaded(level);
  return seq == kEverything ? nullptr : &page_of(*find_offloaded(seq));
}

Entry PagedMessages::entry_of(const Offloaded& message, LoadedMessage loaded) const {
  Entry entry = entry_of(page_of(message), std::move(loaded));
  if (message.was_delivered && entry.redelivered) entry.message = without_retry_time(entry.message);
  entry.redelivered |= message.redelivered;
  entry.delivery_count = message.delivery_count;
  entry.plain_returns = message.plain_returns;
  return entry;
}

Entry PagedMessages::remove_offloaded(std::uint64_t seq, Effects* effects) {
  const Offloaded message = table_.offloaded->take(seq);
  Page& page = page_of(message);
  Entry entry;
  entry.seq = MessageSeq(seq);
  entry.appended = page.appended.contains(seq);
  page.alive.erase(seq);
  page.body_bytes -= message.body_size;
  page.header_bytes -= page.header_bytes / page.count;
  if (!entry.appended) page.transient_bytes -= message.body_size;
  if (--page.count == 0) drop_page(page, effects);
  return entry;
}

void PagedMessages::purge_offloaded(PageNumber page, std::uint64_t last,
                                    Deduplication* deduplication, Effects* effects) {
  if (!table_.offloaded) return;
  table_.offloaded->for_each([&](std::uint64_t seq, const Offloaded& message) {
    if (message.state != Offloaded::State::kReady || seq > last) return;
    if (page != 0 && message.page != page) return;
    if (deduplication != nullptr) deduplication->remove(MessageSeq(seq));
    if (remove_offloaded(seq, effects).appended) add_to_settled_run(seq, effects);
  });
}

}  // namespace leveret::queue
