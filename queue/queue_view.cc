#include "queue/queue_view.h"

#include <algorithm>

namespace leveret::queue {

namespace {

// A move publishes browsed messages again, and must not pass the stored header on.
void hide_retry_times(std::vector<Entry>* entries) {
  for (Entry& entry : *entries) {
    if (entry.redelivered) entry.message = without_retry_time(entry.message);
  }
}

std::uint64_t stored_bytes_of_page(const Page& page) {
  // The headers are unknown after a restart, until the page is read.
  if (page.stored && page.header_bytes == 0) return page.location.total_bytes();
  return page.body_bytes + page.header_bytes + page.count * kStoredOverhead;
}

}  // namespace

Look QueueView::look(Cursor* cursor, std::size_t most) const {
  if (!cursor->last) cursor->last = MessageSeq(parts_.last_seq);
  const std::uint64_t end = cursor->last->value + 1;
  Look seen;
  for (; cursor->levels_done < parts_.ready.levels(); ++cursor->levels_done, cursor->after = {}) {
    const std::size_t level = parts_.ready.levels() - 1 - cursor->levels_done;
    seen.after = cursor->after;
    const Page* page = parts_.paged.page_behind(level, seen.after);
    const SeqSet paged = page == nullptr ? SeqSet(end, end) : page->alive.trimmed();
    parts_.ready.copy_between(level, seen.after, MessageSeq(std::min(paged.first(), end)), most,
                              &seen.entries);
    if (!seen.entries.empty()) {
      cursor->after = seen.entries.back().seq;
      break;
    }
    if (page == nullptr || paged.first() >= end) continue;
    cursor->after = MessageSeq(paged.last());
    if (page->run == nullptr) {
      seen.page = page;
    } else {
      seen.entries = parts_.paged.alive_in_run(*page);
      std::erase_if(seen.entries, [&seen](const Entry& entry) { return entry.seq <= seen.after; });
      add_loose_entries(*page, seen.after, &seen.entries);
    }
    break;
  }
  hide_retry_times(&seen.entries);
  return seen;
}

std::vector<Entry> QueueView::still_ready(PageNumber number, MessageSeq after,
                                          std::vector<LoadedMessage> messages) const {
  const Page* page = parts_.paged.find_page(number);
  std::vector<Entry> entries;
  for (LoadedMessage& loaded : messages) {
    const std::uint64_t seq = loaded.seq.value;
    if (page == nullptr || loaded.seq <= after || !page->alive.contains(seq) ||
        parts_.unacked.contains(seq))
      continue;
    entries.push_back(
        {.seq = loaded.seq,
         .message = std::move(loaded.message),
         .published_at = loaded.published_at,
         .delivery_count = loaded.delivery_count,
         .page = number,
         .redelivered = loaded.redelivered || parts_.mark.maybe_delivered_before_start(seq)});
    page->apply_return(entries.back());
  }
  if (page != nullptr) add_loose_entries(*page, after, &entries);
  hide_retry_times(&entries);
  return entries;
}

std::vector<MessageSeq> QueueView::held_seqs() const {
  std::vector<MessageSeq> seqs;
  seqs.reserve(parts_.unacked.size() + parts_.dead.size());
  for (const auto& held : parts_.unacked) seqs.push_back(held.second.entry.seq);
  for (const auto& letter : parts_.dead.by_seq()) seqs.push_back(letter.second.entry.seq);
  return seqs;
}

std::optional<HeldEntry> QueueView::look_at_held(MessageSeq seq) const {
  HeldEntry held;
  if (const Unacked* unacked = parts_.unacked.find(seq.value)) {
    held = {unacked->entry, unacked->consumer == Unacked::kHeldDeath};
  } else if (const auto letter = parts_.dead.by_seq().find(seq.value);
             letter != parts_.dead.by_seq().end()) {
    held = {letter->second.entry, true};
  } else {
    return std::nullopt;
  }
  if (held.entry.redelivered) held.entry.message = without_retry_time(held.entry.message);
  return held;
}

std::uint64_t QueueView::stored_bytes() {
  std::uint64_t bytes = 0;
  parts_.ready.for_each([&bytes](const Entry& entry) { bytes += stored_bytes_of(*entry.message); });
  parts_.paged.for_each_page([&bytes](const Page& page) {
    if (!page.resident) bytes += stored_bytes_of_page(page);
  });
  return bytes;
}

MonotonicMs QueueView::oldest_published_at() const {
  const PagedMessages::Located oldest = parts_.paged.locate(0, 0);
  if (oldest.entry != nullptr) return oldest.entry->published_at;
  return oldest.page == 0 ? kNever : parts_.paged.find_page(oldest.page)->published_min;
}

void QueueView::add_loose_entries(const Page& page, MessageSeq after,
                                  std::vector<Entry>* entries) const {
  if (!parts_.selection) return;
  const LooseEntries& loose = parts_.ready.loose(page.level);
  const std::uint64_t last = page.alive.trimmed().last();
  for (auto at = loose.upper_bound(after.value); at != loose.end() && at->seq.value < last; ++at) {
    if (!page.alive.contains(at->seq.value)) entries->push_back(*at);
  }
  std::ranges::sort(*entries, {}, &Entry::seq);
}

}  // namespace leveret::queue
