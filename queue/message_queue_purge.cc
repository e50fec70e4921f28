#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "queue/message_queue.h"

// How a queue gives up its oldest messages a few at a time, so that its owner can keep them.
namespace leveret::queue {
namespace {

std::uint64_t stored_bytes_of_page(const Page& page) {
  // The headers are unknown after a restart, until the page is read.
  if (page.stored && page.header_bytes == 0) return page.location.total_bytes();
  return page.body_bytes + page.header_bytes + page.count * kStoredOverhead;
}

}  // namespace

std::uint64_t MessageQueue::stored_bytes() {
  std::uint64_t bytes = 0;
  ready_.for_each([&bytes](const Entry& entry) { bytes += stored_bytes_of(*entry.message); });
  paged_.for_each_page([&bytes](const Page& page) {
    if (!page.resident) bytes += stored_bytes_of_page(page);
  });
  return bytes;
}

MonotonicMs MessageQueue::oldest_published_at() const {
  const PagedMessages::Located oldest = paged_.locate(0, 0);
  if (oldest.entry != nullptr) return oldest.entry->published_at;
  return oldest.page == 0 ? kNever : paged_.find_page(oldest.page)->published_min;
}

const Entry* MessageQueue::load_oldest(std::size_t level, Effects* effects) {
  while (true) {
    const PagedMessages::Located oldest = paged_.locate(level, 0);
    if (oldest.page == 0) return oldest.entry;
    const bool is_loaded =
        selection_ ? paged_.fetch(oldest.page, effects) : paged_.read_first_page(level, effects);
    if (!is_loaded) return nullptr;
  }
}

void MessageQueue::purge_pages(Purge* purge, std::uint64_t spared_bytes, Effects* effects) {
  std::vector<std::pair<std::uint64_t, PageNumber>> newest_first;
  paged_.for_each_page([&](const Page& page) {
    if (!page.resident && page.alive.last() <= purge->last.value)
      newest_first.emplace_back(page.alive.last(), page.number);
  });
  std::sort(newest_first.rbegin(), newest_first.rend());
  const std::uint64_t ready_before = ready_.size();
  for (const auto& [last, number] : newest_first) {
    if (spared_bytes == 0) {
      paged_.purge_page(number, deduplication_.get(), effects);
      continue;
    }
    // Never more than the real size, so that no message is dropped which would fit.
    const Page& page = *paged_.find_page(number);
    spared_bytes -=
        std::min(spared_bytes, page.body_bytes + page.header_bytes + page.count * kStoredOverhead);
  }
  const std::uint64_t dropped = ready_before - ready_.size();
  count_discard({purge->reason, dropped});
  purge->count += dropped;
  if (selection_ && dropped > 0) selection_->sweep();
}

PurgeState MessageQueue::purge_some(Purge* purge, std::uint64_t bytes, Effects* effects) {
  while (true) {
    // Only groups need the order across levels, which takes a page of each level in memory.
    std::pair<std::uint64_t, std::size_t> next{purge->last.value + 1, 0};
    for (std::size_t level = ready_.levels(); level-- > 0;) {
      if (ready_.size(level) > 0) next = std::min(next, {paged_.locate(level, 0).seq, level});
      if (next.first <= purge->last.value && !settings_.group_by) break;
    }
    if (next.first > purge->last.value) return PurgeState::kFinished;
    if (bytes == 0) return PurgeState::kUnfinished;
    const Entry* oldest = load_oldest(next.second, effects);
    if (oldest == nullptr) return PurgeState::kAwaitsPage;
    bytes -= std::min(bytes, memory_of(*oldest->message));
    if (const auto entry = ready_.take(oldest->seq, oldest->message->priority())) {
      drop(*entry, {purge->reason}, effects);
      ++purge->count;
    }
  }
}

void MessageQueue::drop_unsettled(Effects* effects) {
  constexpr Discard kWhy{DiscardReason::kQueueDeleted};
  std::exchange(dead_, {}).for_each([&](const Entry& entry) { drop(entry, kWhy, effects); });
  std::vector<MessageSeq> seqs;
  for (const auto& [seq, held] : unacked_) {
    if (held.consumer != HeldDeaths::kHolder) seqs.emplace_back(seq);
  }
  std::ranges::sort(seqs);
  for (const MessageSeq seq : seqs) {
    if (const auto held = take_unacked(seq)) drop(held->entry, kWhy, effects);
  }
}

}  // namespace leveret::queue
