#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "queue/message_queue.h"

// Looking at ready messages, and taking single ones out of the middle.

namespace leveret::queue {
namespace {

// A move publishes browsed messages again, and must not pass the stored header on.
void hide_retry_times(std::vector<Entry>* entries) {
  for (Entry& entry : *entries) {
    if (entry.redelivered) entry.message = without_retry_time(entry.message);
  }
}

}  // namespace

Look MessageQueue::look(Cursor* cursor, std::size_t most) const {
  if (!cursor->last) cursor->last = MessageSeq(last_seq_);
  const std::uint64_t end = cursor->last->value + 1;
  Look seen;
  for (; cursor->levels_done < ready_.levels(); ++cursor->levels_done, cursor->after = {}) {
    const std::size_t level = ready_.levels() - 1 - cursor->levels_done;
    seen.after = cursor->after;
    const Page* page = paged_.page_behind(level, seen.after);
    const SeqSet paged = page == nullptr ? SeqSet(end, end) : page->alive.trimmed();
    ready_.copy_between(level, seen.after, MessageSeq(std::min(paged.first(), end)), most,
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
      seen.entries = paged_.alive_in_run(*page);
      std::erase_if(seen.entries, [&seen](const Entry& entry) { return entry.seq <= seen.after; });
      add_loose_entries(*page, seen.after, &seen.entries);
    }
    break;
  }
  hide_retry_times(&seen.entries);
  return seen;
}

std::vector<Entry> MessageQueue::still_ready(PageNumber number, MessageSeq after,
                                             std::vector<LoadedMessage> messages) const {
  const Page* page = paged_.find_page(number);
  std::vector<Entry> entries;
  for (LoadedMessage& loaded : messages) {
    const std::uint64_t seq = loaded.seq.value;
    if (page == nullptr || loaded.seq <= after || !page->alive.contains(seq) ||
        unacked_.contains(seq))
      continue;
    entries.push_back(
        {.seq = loaded.seq,
         .message = std::move(loaded.message),
         .published_at = loaded.published_at,
         .delivery_count = loaded.delivery_count,
         .page = number,
         .redelivered = loaded.redelivered || mark_.maybe_delivered_before_start(seq)});
    page->apply_return(entries.back());
  }
  if (page != nullptr) add_loose_entries(*page, after, &entries);
  hide_retry_times(&entries);
  return entries;
}

void MessageQueue::add_loose_entries(const Page& page, MessageSeq after,
                                     std::vector<Entry>* entries) const {
  if (!selection_) return;
  const LooseEntries& loose = ready_.loose(page.level);
  const std::uint64_t last = page.alive.trimmed().last();
  for (auto at = loose.upper_bound(after.value); at != loose.end() && at->seq.value < last; ++at) {
    if (!page.alive.contains(at->seq.value)) entries->push_back(*at);
  }
  std::ranges::sort(*entries, {}, &Entry::seq);
}

std::vector<MessageSeq> MessageQueue::held_seqs() const {
  std::vector<MessageSeq> seqs;
  seqs.reserve(unacked_.size() + dead_.size());
  for (const auto& held : unacked_) seqs.push_back(held.second.entry.seq);
  for (const auto& letter : dead_.by_seq()) seqs.push_back(letter.second.entry.seq);
  return seqs;
}

std::optional<HeldEntry> MessageQueue::look_at_held(MessageSeq seq) const {
  HeldEntry held;
  if (const auto at = unacked_.find(seq.value); at != unacked_.end()) {
    held = {at->second.entry, at->second.consumer == HeldDeaths::kHolder};
  } else if (const auto letter = dead_.by_seq().find(seq.value); letter != dead_.by_seq().end()) {
    held = {letter->second.entry, true};
  } else {
    return std::nullopt;
  }
  if (held.entry.redelivered) held.entry.message = without_retry_time(held.entry.message);
  return held;
}

bool MessageQueue::remove(const Entry& shown, Effects* effects, bool moved) {
  std::optional<Entry> entry = ready_.take(shown.seq, shown.message->priority());
  if (!entry) entry = paged_.take(shown);
  if (entry && moved) acknowledge(*entry, effects);
  if (entry && !moved) drop(*entry, {DiscardReason::kPurged}, effects);
  return entry.has_value();
}

}  // namespace leveret::queue
