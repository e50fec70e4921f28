#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "queue/message_queue.h"

// What the store asks of a queue, and tells it.
namespace leveret::queue {

template <typename Visit>
void MessageQueue::for_each_in_memory(const Visit& visit) {
  dead_.for_each(visit);
  ready_.for_each(visit);
  for (auto& [seq, unacked] : unacked_) visit(unacked.entry);
}

void MessageQueue::restore(RestoredQueue restored, Effects* effects) {
  restore_priorities(restored.pages);
  last_seq_ = restored.last_seq;
  balance_.entered = restored.entries.size() - last_seq_;
  for (const Page& page : restored.pages) balance_.entered += page.resident ? 0 : page.count;
  mark_.restore(restored.delivered_up_to, last_seq_, effects);
  const auto is_ready = [this](const Entry& entry) {
    if (dead_.restore(entry, last_used_)) return false;
    if (deduplication_) deduplication_->add(*entry.message, entry.seq);
    if (selection_) selection_->note_restored(entry, last_used_);
    return true;
  };
  if (paged_.restore(std::move(restored), is_ready, effects)) start_selection(last_used_);
}

bool MessageQueue::may_deliver(const Entry& entry) const {
  if (!entry.appended) return true;
  const std::uint64_t seq = entry.seq.value;
  return (unwritten_.empty() || !unwritten_.contains(seq)) && mark_.allows(seq);
}

std::uint64_t MessageQueue::bytes_in_memory() const {
  return ready_.body_bytes() - paged_.body_bytes() +
         (ready_.size() - paged_.count()) * (kMessageOverhead + header_bytes_);
}

std::uint64_t MessageQueue::page_out(std::uint64_t bytes, const PageSizes& sizes,
                                     Effects* effects) {
  const auto last_unacked = [this](std::size_t level) {
    std::uint64_t last = 0;
    for (const auto& [seq, unacked] : unacked_) {
      if (seq > last && ready_.level_of(*unacked.entry.message) == level) last = seq;
    }
    return MessageSeq(last);
  };
  const std::uint64_t taken = selection_
                                  ? selection_->page_out(bytes, sizes, unacked_in_groups(), effects)
                                  : paged_.page_out(bytes, sizes, last_unacked, effects);
  paged_.prune_deadlines();
  unpageable_bytes_ = taken < bytes && sizes.may_write ? bytes_in_memory() : 0;
  return taken;
}

void MessageQueue::page_failed(PageNumber number, Effects* effects) {
  if (!paged_.page_failed(number, effects)) return;
  for_each_in_memory([&](Entry& entry) {
    if (entry.page == number) paged_.leave_failed(entry, effects);
  });
}

void MessageQueue::page_loaded(PageNumber number, std::vector<LoadedMessage> messages,
                               MonotonicMs now, Effects* effects) {
  const std::uint64_t ready_before = ready_.size();
  const auto loaded =
      paged_.page_loaded(number, std::move(messages), now, deduplication_.get(), effects);
  count_discard(
      {.count = ready_before - ready_.size(), .because = "a file on the disk is corrupt"});
  // A message that the disk has lost must not block its group.
  if (selection_ && ready_.size() < ready_before) selection_->sweep();
  if (loaded != PagedMessages::Loaded::kInVain) expire(now, effects);
  if (loaded == PagedMessages::Loaded::kForSurvey && !held_back_) enforce_limits(effects);
  // A selection may have had too many pages under way to ask for the one that a limit needs.
  if (loaded == PagedMessages::Loaded::kIntoMemory || (selection_ && !held_back_))
    enforce_limits(effects);
}

std::uint64_t MessageQueue::bytes_in_journal(std::uint32_t up_to) {
  std::uint64_t bytes = 0;
  const auto add = [&](const Entry& entry) {
    const std::uint32_t file = paged_.needed_journal_file(entry);
    if (file != 0 && file <= up_to) bytes += entry.message->image_size();
  };
  for_each_in_memory(add);
  paged_.for_each_page([&add](const Page& page) {
    if (page.resident || !page.failed) return;
    for (const Entry& entry : *page.run) {
      if (page.alive.contains(entry.seq.value)) add(entry);
    }
  });
  return bytes;
}

void MessageQueue::leave_journal(std::uint32_t up_to, bool rewrite, Effects* effects) {
  const auto needs = [&](const Entry& entry) {
    // In one that is being written: it will have left soon.
    if (paged_.page_of(entry) != nullptr) return false;
    return entry.appended && entry.journal_file != 0 && entry.journal_file <= up_to;
  };
  paged_.write_failed_again(effects);
  const auto append = [&](Entry& entry) {
    if (needs(entry) && budget_.claim_rewrite(*entry.message, /*frees_file=*/true))
      paged_.append_again(entry, effects);
  };
  if (rewrite) return for_each_in_memory(append);
  dead_.for_each(append);
  for (std::size_t level = 0; level < ready_.levels(); ++level) {
    std::vector<Entry*> entries;
    for (auto& [seq, unacked] : unacked_) {
      if (ready_.level_of(*unacked.entry.message) == level && needs(unacked.entry)) {
        entries.push_back(&unacked.entry);
      }
    }
    ready_.for_each_in_order(level, [&](Entry& entry) {
      if (needs(entry)) entries.push_back(&entry);
    });
    std::sort(entries.begin(), entries.end(),
              [](const Entry* a, const Entry* b) { return a->seq < b->seq; });
    paged_.copy_to_pages(level, entries, effects);
  }
}

std::uint64_t MessageQueue::bytes_bound_to_journal() {
  std::uint64_t bytes = 0;
  dead_.for_each([&bytes](const Entry& entry) {
    if (entry.appended) bytes += memory_of(*entry.message);
  });
  return bytes;
}

}  // namespace leveret::queue
