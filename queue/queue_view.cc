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

// The last ready message of the page behind `after` before which no other page has one.
MessageSeq end_of_run(const PagedMessages& paged, const Page& page, MessageSeq after) {
  MessageSeq last = after;
  for (auto next = paged.locate(page.level, after.value + 1); next.seq <= page.alive.last();
       next = paged.locate(page.level, next.seq + 1)) {
    if (next.entry != nullptr) continue;
    if (next.page != page.number) break;
    last = MessageSeq(next.seq);
  }
  return last;
}

}  // namespace

Look QueueView::look(Cursor* cursor, std::size_t most) const {
  if (!cursor->last) cursor->last = MessageSeq(parts_.last_seq);
  const std::uint64_t end = cursor->last->value + 1;
  Look seen;
  for (; cursor->levels_done < parts_.ready.levels(); ++cursor->levels_done, cursor->after = {}) {
    const std::size_t level = parts_.ready.levels() - 1 - cursor->levels_done;
    seen.after = cursor->after;
    if (parts_.ready.first_offloaded(level) != kEverything) {
      const PagedMessages::Located next = parts_.paged.locate(level, seen.after.value + 1);
      if (next.seq >= end) continue;
      seen.entries = follow(level, seen.after, most, 0, {});
      if (seen.entries.empty()) seen.page = parts_.paged.find_page(next.page);
      cursor->after = seen.entries.empty() ? end_of_run(parts_.paged, *seen.page, seen.after)
                                           : seen.entries.back().seq;
      break;
    }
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
  if (page != nullptr && parts_.ready.first_offloaded(page->level) != kEverything) {
    const MessageSeq last = end_of_run(parts_.paged, *page, after);
    entries = follow(page->level, after, last.value - after.value, number, messages);
    std::erase_if(entries, [last](const Entry& entry) { return entry.seq > last; });
    hide_retry_times(&entries);
    return entries;
  }
  for (LoadedMessage& loaded : messages) {
    const std::uint64_t seq = loaded.seq.value;
    if (page == nullptr || loaded.seq <= after || !page->alive.contains(seq) ||
        parts_.unacked.contains(seq) || parts_.paged.find_offloaded(seq) != nullptr)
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

std::vector<Entry> QueueView::follow(std::size_t level, MessageSeq after, std::size_t most,
                                     PageNumber page,
                                     const std::vector<LoadedMessage>& messages) const {
  std::vector<Entry> entries;
  for (; entries.size() < most; after = entries.back().seq) {
    const PagedMessages::Located next = parts_.paged.locate(level, after.value + 1);
    if (next.entry != nullptr) {
      entries.push_back(*next.entry);
      continue;
    }
    const Page* holder = parts_.paged.find_page(next.page);
    const LoadedMessage* loaded =
        next.page == page ? find_loaded(messages, MessageSeq(next.seq)) : nullptr;
    if (holder != nullptr && holder->run != nullptr) {
      entries.push_back(
          *std::ranges::lower_bound(*holder->run, MessageSeq(next.seq), {}, &Entry::seq));
    } else if (holder == nullptr || loaded == nullptr) {
      break;
    } else if (const Offloaded* message = parts_.paged.find_offloaded(next.seq)) {
      entries.push_back(parts_.paged.entry_of(*message, *loaded));
    } else {
      entries.push_back(parts_.paged.entry_of(*holder, *loaded));
    }
  }
  return entries;
}

std::vector<MessageSeq> QueueView::held_seqs() const {
  std::vector<MessageSeq> seqs;
  seqs.reserve(parts_.unacked.size() + parts_.dead.size());
  for (const auto& held : parts_.unacked) seqs.push_back(held.second.entry.seq);
  for (const auto& letter : parts_.dead.by_seq()) seqs.push_back(letter.second.entry.seq);
  if (OffloadedMessages* offloaded = parts_.paged.offloaded()) {
    offloaded->for_each([&seqs](std::uint64_t seq, const Offloaded& message) {
      if (message.state != Offloaded::State::kReady) seqs.emplace_back(seq);
    });
  }
  return seqs;
}

const Page* QueueView::page_of_held(MessageSeq seq) const {
  const Offloaded* message = parts_.paged.find_offloaded(seq.value);
  if (message == nullptr || message->state == Offloaded::State::kReady) return nullptr;
  return &parts_.paged.page_of(*message);
}

std::optional<HeldEntry> QueueView::look_at_held(MessageSeq seq,
                                                 const std::vector<LoadedMessage>& page) const {
  HeldEntry held;
  if (const Unacked* unacked = parts_.unacked.find(seq.value)) {
    held = {unacked->entry, unacked->consumer == Unacked::kHeldDeath};
  } else if (const auto letter = parts_.dead.by_seq().find(seq.value);
             letter != parts_.dead.by_seq().end()) {
    held = {letter->second.entry, true};
  } else if (const LoadedMessage* loaded = page_of_held(seq) ? find_loaded(page, seq) : nullptr) {
    const Offloaded& message = *parts_.paged.find_offloaded(seq.value);
    held = {parts_.paged.entry_of(message, *loaded), !message.is_unacked()};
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
    if (page.offloaded_ready > 0)
      bytes += stored_bytes_of_page(page) * page.offloaded_ready / page.count;
  });
  return bytes;
}

std::uint64_t QueueView::stored_bytes_of_held() {
  std::uint64_t bytes = 0;
  for (const auto& [seq, held] : parts_.unacked) bytes += stored_bytes_of(*held.entry.message);
  parts_.dead.for_each([&bytes](const Entry& entry) { bytes += stored_bytes_of(*entry.message); });
  parts_.paged.for_each_page([&bytes](const Page& page) {
    if (page.offloaded > 0)
      bytes += stored_bytes_of_page(page) * (page.offloaded - page.offloaded_ready) / page.count;
  });
  return bytes;
}

MonotonicMs QueueView::oldest_published_at() const {
  MonotonicMs at = kNever;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    const PagedMessages::Located oldest = parts_.paged.locate(level, 0);
    if (oldest.entry != nullptr) {
      at = std::min(at, oldest.entry->published_at);
    } else if (oldest.page != 0) {
      at = std::min(at, parts_.paged.find_page(oldest.page)->published_min);
    }
  }
  return at;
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
