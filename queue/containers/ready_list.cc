#include "queue/containers/ready_list.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "protocol/base/assert.h"
#include "queue/message/implicit_priority.h"

namespace leveret::queue {
namespace {

// A page is worth its write if it holds at least this part of a full one.
constexpr std::uint64_t kPagePart = 8;
// Fewer gaps than this are not worth moving the others.
constexpr std::size_t kGapsSlack = 64;
// Pages that are read ahead of consumers take less than so many times the size of one.
constexpr std::uint64_t kReadAheadMost = 16;

// Whether the messages from there on have so many bytes.
bool holds(const Ring<Entry>& ring, std::size_t begin, std::uint64_t bytes) {
  std::uint64_t found = 0;
  for (std::size_t i = begin; i < ring.size() && found < bytes; ++i) {
    if (ring[i].message) found += ring[i].message->footprint();
  }
  return found >= bytes;
}

}  // namespace

ReadyList::ReadyList(std::uint8_t priority_max, bool implicit_priorities)
    : levels_(std::size_t{priority_max} + 1), implicit_priorities_(implicit_priorities) {}

std::size_t ReadyList::level_of(const Message& message) const {
  const std::uint8_t priority =
      implicit_priorities_ ? implicit_priority_of(message) : message.priority();
  return std::min<std::size_t>(priority, levels_.size() - 1);
}

ReadyList::Level& ReadyList::level_for(const Message& message) {
  const std::size_t at = level_of(message);
  highest_ = std::max(highest_, at);
  return levels_[at];
}

void ReadyList::note_added(const Entry& entry) {
  ++count_;
  body_bytes_ += entry.message->body_size();
}

void ReadyList::note_removed(Level& level, const Entry& entry) {
  --level.count;
  --count_;
  body_bytes_ -= entry.message->body_size();
}

void ReadyList::push(Entry entry) {
  Level& level = level_for(*entry.message);
  note_added(entry);
  ++level.count;
  Ring<Entry>& ring = level.pages.empty() ? level.head : level.tail;
  ring.push_back(std::move(entry));
}

void ReadyList::put_back(Entry entry) {
  Level& level = level_for(*entry.message);
  note_added(entry);
  ++level.count;
  level.returned.insert(std::move(entry));
}

std::size_t ReadyList::highest() {
  while (highest_ > 0 && levels_[highest_].count == 0) --highest_;
  return highest_;
}

const Entry* ReadyList::front() {
  if (count_ == 0) return nullptr;
  return front_of(levels_[highest()]);
}

Entry ReadyList::pop_front() {
  LEVERET_ASSERT(count_ > 0);
  return pop(levels_[highest()]);
}

std::size_t ReadyList::lowest() const {
  LEVERET_ASSERT(count_ > 0);
  std::size_t lowest = 0;
  while (levels_[lowest].count == 0) ++lowest;
  return lowest;
}

std::optional<Entry> ReadyList::pop_oldest(std::size_t level) {
  LEVERET_ASSERT(levels_[level].count > 0);
  if (front_of(levels_[level]) == nullptr) return std::nullopt;
  return pop(levels_[level]);
}

Entry ReadyList::pop(Level& level) {
  if (!level.returned.empty()) {
    Entry entry = *level.returned.take(level.returned.begin()->seq);
    note_removed(level, entry);
    return entry;
  }
  Entry entry = level.head.pop_front();
  note_removed(level, entry);
  drop_gaps(level.head);
  return entry;
}

// The front of a ring is always a message, so that pop() need not look.
void ReadyList::drop_gaps(Ring<Entry>& ring) {
  while (!ring.empty() && !ring.front().message) ring.pop_front();
}

// Behind a message that stays, gaps would pile up for as long as it does.
void ReadyList::close_gaps(Level& level) {
  if (level.gaps <= kGapsSlack + (level.head.size() + level.tail.size()) / 2) return;
  level.gaps = 0;
  for (Ring<Entry>* ring : {&level.head, &level.tail}) {
    Ring<Entry> closed;
    for (std::size_t i = 0; i < ring->size(); ++i) {
      if ((*ring)[i].message) closed.push_back(std::move((*ring)[i]));
    }
    *ring = std::move(closed);
  }
}

bool ReadyList::front_holds(std::uint64_t count, std::uint64_t bytes) const {
  if (bytes > body_bytes_) return false;
  if (count >= count_) return true;
  const auto is_decided = [&] { return count == 0 || bytes == 0; };
  const auto pass = [&](const Entry& entry) {
    if (!entry.message) return;
    --count;
    bytes -= std::min(bytes, entry.message->body_size());
  };
  for (std::size_t index = highest_ + 1; index-- > 0 && !is_decided();) {
    const Level& level = levels_[index];
    if (level.first_offloaded != kEverything) break;
    for (auto at = level.returned.begin(); at != level.returned.end() && !is_decided(); ++at)
      pass(*at);
    for (std::size_t i = 0; i < level.head.size() && !is_decided(); ++i) pass(level.head[i]);
    if (!level.pages.empty()) break;
  }
  return bytes == 0;
}

std::size_t ReadyList::places() const {
  std::size_t places = 0;
  for (const Level& level : levels_) {
    places += level.returned.size() + level.head.size() + level.tail.size();
  }
  return places;
}

std::optional<Entry> ReadyList::take(MessageSeq seq, std::uint8_t priority) {
  // 0 may stand for a message without a priority.
  if (implicit_priorities_ && priority == 0) {
    if (auto entry = take(seq, kImplicitPriorityDefault)) return entry;
  }
  Level& level = levels_[std::min<std::size_t>(priority, levels_.size() - 1)];
  if (auto entry = level.returned.take(seq)) {
    note_removed(level, *entry);
    return entry;
  }
  const bool in_tail = !level.tail.empty() && level.tail.front().seq <= seq;
  Ring<Entry>& ring = in_tail ? level.tail : level.head;
  const std::size_t low = place_of(ring, seq);
  if (low == ring.size() || ring[low].seq != seq || !ring[low].message) return std::nullopt;
  Entry entry = ring[low];
  ring[low].message.reset();
  note_removed(level, entry);
  if (low > 0) {
    ++level.gaps;
    close_gaps(level);
  } else {
    drop_gaps(ring);
  }
  return entry;
}

std::vector<Entry> ReadyList::take_run(std::size_t level_at, std::uint64_t bytes,
                                       std::uint64_t keep_head) {
  Level& level = levels_[level_at];
  std::vector<Entry> run;
  if (!level.pages.empty()) {
    if (!holds(level.tail, 0, bytes / kPagePart)) return run;
    std::uint64_t taken = 0;
    while (!level.tail.empty() && taken < bytes) {
      run.push_back(level.tail.pop_front());
      taken += run.back().message->footprint();
      drop_gaps(level.tail);
    }
    return run;
  }
  std::uint64_t kept = 0;
  std::size_t begin = 0;
  while (begin < level.head.size() && kept < keep_head) {
    if (level.head[begin].message) kept += level.head[begin].message->footprint();
    ++begin;
  }
  if (begin == level.head.size() || !holds(level.head, begin, bytes / kPagePart)) return run;
  // Everything behind what stays becomes the tail, to be taken bit by bit.
  Ring<Entry> head;
  for (std::size_t i = 0; i < begin; ++i) head.push_back(std::move(level.head[i]));
  Ring<Entry> tail;
  for (std::size_t i = begin; i < level.head.size(); ++i) tail.push_back(std::move(level.head[i]));
  level.head = std::move(head);
  level.tail = std::move(tail);
  drop_gaps(level.tail);
  std::uint64_t taken = 0;
  while (!level.tail.empty() && taken < bytes) {
    run.push_back(level.tail.pop_front());
    taken += run.back().message->footprint();
    drop_gaps(level.tail);
  }
  // The caller inserts a page unless there is nothing to put into it.
  if (run.empty()) pages_gone(level);
  return run;
}

void ReadyList::insert_page(std::size_t level, PageNumber page) {
  levels_[level].pages.push_back(page);
}

std::optional<MessageSeq> ReadyList::keep_before_pages(std::size_t level_at, std::uint64_t keep,
                                                       std::uint64_t more) const {
  const Level& level = levels_[level_at];
  std::optional<MessageSeq> last_kept;
  std::uint64_t bytes = 0;
  // Nothing is read ahead for anybody in a queue that is to keep nothing.
  const std::uint64_t ahead = keep == 0 ? more / kPagePart : kReadAheadMost * more;
  if (keep == 0) last_kept = MessageSeq(0);
  const auto enough = [&](const Entry& entry, std::uint64_t wanted) {
    bytes += entry.message->footprint();
    if (!last_kept && bytes >= keep) {
      last_kept = entry.seq;
      return false;
    }
    return bytes >= wanted;
  };
  for (const Entry& entry : level.returned) {
    if (enough(entry, keep + more)) return last_kept;
  }
  // After a restart all that was not in pages yet can stand before them.
  for (std::size_t i = 0; !level.pages.empty() && i < level.head.size(); ++i) {
    if (level.head[i].message && enough(level.head[i], keep + ahead)) {
      return last_kept;
    }
  }
  return std::nullopt;
}

std::vector<Entry> ReadyList::take_returned(std::size_t level_at, std::uint64_t bytes,
                                            MessageSeq last_kept) {
  Level& level = levels_[level_at];
  // The head is in between.
  while (!level.head.empty()) {
    Entry entry = level.head.pop_front();
    drop_gaps(level.head);
    level.returned.insert(std::move(entry));
  }
  std::vector<Entry> run;
  std::uint64_t taken = 0;
  while (taken < bytes && !level.returned.empty()) {
    const MessageSeq last = level.returned.back().seq;
    if (last <= last_kept) break;
    if (!run.empty() && run.front().seq.value - last.value >= kPageSeqsMax) break;
    run.push_back(*level.returned.take(last));
    taken += run.back().message->footprint();
  }
  std::reverse(run.begin(), run.end());
  return run;
}

void ReadyList::insert_first_page(std::size_t level, PageNumber page) {
  insert_page_at(level, 0, page);
}

const Entry* ReadyList::last_to_unload(std::size_t level) const {
  const Level& in = levels_[level];
  for (std::size_t i = in.head.size(); i-- > 0;) {
    if (in.head[i].message && (in.head[i].page != 0 || !in.pages.empty())) return &in.head[i];
  }
  if (!in.pages.empty()) return in.returned.empty() ? nullptr : &in.returned.back();
  const Entry* last = nullptr;
  for (const Entry& entry : in.returned) {
    if (entry.page != 0) last = &entry;
  }
  return last;
}

bool ReadyList::unload(const Page& page, std::uint64_t first, std::uint64_t last) {
  std::vector<Entry> between;
  copy_between(page.level, MessageSeq(first - 1), MessageSeq(last + 1), page.count + 1, &between);
  const auto is_of_page = [&page](const Entry& entry) { return entry.page == page.number; };
  if (between.size() != page.count || !std::ranges::all_of(between, is_of_page)) return false;
  Level& level = levels_[page.level];
  Ring<Entry> head = std::exchange(level.head, {});
  // There are later entries only if no page is listed, and then the tail is empty.
  const auto keep_others = [&](Entry& entry) {
    if (!entry.message || is_of_page(entry)) return;
    Ring<Entry>& ring = entry.seq.value < first ? level.head : level.tail;
    ring.push_back(std::move(entry));
  };
  for (Entry& entry : take_loose(page.level, first, UINT64_MAX)) keep_others(entry);
  for (std::size_t i = 0; i < head.size(); ++i) keep_others(head[i]);
  insert_first_page(page.level, page.number);
  return true;
}

void ReadyList::append_page(const Page& page) {
  levels_[page.level].pages.push_back(page.number);
  count_page(page);
}

void ReadyList::count_page(const Page& page) {
  highest_ = std::max(highest_, page.level);
  levels_[page.level].count += page.count;
  count_ += page.count;
  body_bytes_ += page.body_bytes;
}

PageNumber ReadyList::first_page(std::size_t level) const {
  return levels_[level].pages.empty() ? 0 : levels_[level].pages.front();
}

std::uint64_t ReadyList::before_first_page(std::size_t level) const {
  return levels_[level].returned.size() + levels_[level].head.size();
}

void ReadyList::load_first_page(std::size_t level_at, std::vector<Entry> entries,
                                std::uint64_t count, std::uint64_t body_bytes) {
  Level& level = levels_[level_at];
  LEVERET_ASSERT(!level.pages.empty());
  forget_in_page(level_at, count, body_bytes);
  for (Entry& entry : entries) {
    note_added(entry);
    ++level.count;
    level.head.push_back(std::move(entry));
  }
  level.pages.erase(level.pages.begin());
  if (level.pages.empty()) pages_gone(level);
}

void ReadyList::forget_in_page(std::size_t level, std::uint64_t count, std::uint64_t body_bytes) {
  levels_[level].count -= count;
  count_ -= count;
  body_bytes_ -= body_bytes;
}

void ReadyList::remove_page(std::size_t level_at, PageNumber page) {
  Level& level = levels_[level_at];
  std::erase(level.pages, page);
  if (level.pages.empty()) pages_gone(level);
}

void ReadyList::add_offloaded(std::size_t level, std::uint64_t seq, std::uint64_t body_bytes) {
  highest_ = std::max(highest_, level);
  levels_[level].first_offloaded = std::min(levels_[level].first_offloaded, seq);
  ++levels_[level].count;
  ++count_;
  body_bytes_ += body_bytes;
}

void ReadyList::remove_offloaded(std::size_t level, std::uint64_t body_bytes,
                                 std::uint64_t first_left) {
  levels_[level].first_offloaded = first_left;
  forget_in_page(level, 1, body_bytes);
}

// Head and tail are one again.
void ReadyList::pages_gone(Level& level) {
  if (level.head.empty()) {
    std::swap(level.head, level.tail);
    return;
  }
  while (!level.tail.empty()) {
    level.head.push_back(level.tail.pop_front());
    drop_gaps(level.tail);
  }
  level.tail.clear();
}

std::size_t ReadyList::place_of(const Ring<Entry>& ring, MessageSeq seq) {
  std::size_t low = 0;
  std::size_t high = ring.size();
  if (high == 0 || seq <= ring[0].seq) return 0;
  // Seqs are often consecutive, and they always increase.
  const std::uint64_t distance = seq.value - ring[0].seq.value;
  if (distance < high) {
    if (ring[distance].seq == seq) return distance;
    high = distance;
  }
  while (low < high) {
    const std::size_t middle = low + (high - low) / 2;
    if (ring[middle].seq < seq) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

void ReadyList::copy_between(std::size_t level, MessageSeq after, MessageSeq before,
                             std::size_t most, std::vector<Entry>* out) const {
  const Level& from = levels_[level];
  const auto begin = std::ssize(*out);
  std::size_t limit = most;
  const auto copy = [&](const Entry& entry) {
    if (entry.seq >= before || out->size() >= limit) return false;
    if (entry.message) out->push_back(entry);
    return true;
  };
  auto back = from.returned.upper_bound(after.value);
  while (back != from.returned.end() && copy(*back)) ++back;
  // Loose entries may lie between those of the rings.
  const auto middle = std::ssize(*out);
  limit += static_cast<std::size_t>(middle - begin);
  for (const Ring<Entry>* ring : {&from.head, &from.tail}) {
    std::size_t at = place_of(*ring, MessageSeq(after.value + 1));
    while (at < ring->size() && copy((*ring)[at])) ++at;
  }
  std::inplace_merge(out->begin() + begin, out->begin() + middle, out->end(),
                     [](const Entry& a, const Entry& b) { return a.seq < b.seq; });
  out->resize(std::min(out->size(), std::max(most, static_cast<std::size_t>(begin))));
}

const Entry* ReadyList::first_from(std::size_t level, MessageSeq from) const {
  const Level& in = levels_[level];
  const auto loose_entry = in.returned.lower_bound(from.value);
  const Entry* first = loose_entry == in.returned.end() ? nullptr : &*loose_entry;
  if (first != nullptr && first->seq == from) return first;
  for (const Ring<Entry>* ring : {&in.head, &in.tail}) {
    for (std::size_t at = place_of(*ring, from); at < ring->size(); ++at) {
      const Entry& entry = (*ring)[at];
      if (first != nullptr && first->seq <= entry.seq) return first;
      if (entry.message) return &entry;
    }
  }
  return first;
}

void ReadyList::loosen(std::size_t level) {
  Level& in = levels_[level];
  for (Ring<Entry>* ring : {&in.head, &in.tail}) {
    for (std::size_t i = 0; i < ring->size(); ++i) {
      Entry& entry = (*ring)[i];
      if (entry.message) in.returned.insert(std::move(entry));
    }
    ring->clear();
  }
}

void ReadyList::add_loose(std::size_t level, std::vector<Entry> entries) {
  if (entries.empty()) return;
  Level& in = levels_[level];
  for (const Entry& entry : entries) note_added(entry);
  in.count += entries.size();
  in.returned.insert_sorted(std::move(entries));
}

std::vector<Entry> ReadyList::take_loose(std::size_t level, std::uint64_t first,
                                         std::uint64_t last) {
  LooseEntries& entries = levels_[level].returned;
  std::vector<Entry> run;
  for (auto at = entries.lower_bound(first); at != entries.end() && at->seq.value <= last;) {
    run.push_back(*entries.take(at->seq));
    at = entries.lower_bound(first);
  }
  return run;
}

void ReadyList::insert_page_at(std::size_t level, std::size_t index, PageNumber page) {
  std::vector<PageNumber>& numbers = levels_[level].pages;
  numbers.insert(numbers.begin() + static_cast<std::ptrdiff_t>(index), page);
}

}  // namespace leveret::queue
