#include "queue/removal/purge.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace leveret::queue {

std::uint64_t Purge::drop_all(Effects* effects) {
  const std::uint64_t count = parts_.ready.size();
  departures_.count_discard({reason_, count});
  // The selection need not follow each message.
  auto selection = std::move(parts_.selection);
  parts_.unlimited_returns.reset();
  parts_.paged.purge(parts_.deduplication.get(), effects);
  while (!parts_.ready.empty()) departures_.forget(parts_.ready.pop_front(), std::nullopt, effects);
  parts_.selection = std::move(selection);
  if (parts_.selection) {
    parts_.selection->cancel_retries();
    parts_.selection->sweep();
  }
  parts_.deadlines.clear();
  return count;
}

Purge::State Purge::drop_some(std::uint64_t bytes, Effects* effects) {
  while (true) {
    // Only groups need the order across levels, which takes a page of each level in memory.
    std::pair<std::uint64_t, std::size_t> next{last_.value + 1, 0};
    for (std::size_t level = parts_.ready.levels(); level-- > 0;) {
      if (parts_.ready.size(level) > 0)
        next = std::min(next, {parts_.paged.locate(level, 0).seq, level});
      if (next.first <= last_.value && !parts_.settings.group_by) break;
    }
    if (next.first > last_.value) return State::kFinished;
    if (bytes == 0) return State::kUnfinished;
    const Entry* oldest = parts_.load_oldest(next.second, effects);
    if (oldest == nullptr) return State::kAwaitsPage;
    bytes -= std::min(bytes, memory_of(*oldest->message));
    if (const auto entry = parts_.ready.take(oldest->seq, oldest->message->priority())) {
      departures_.drop(*entry, {reason_}, effects);
      ++count_;
    }
  }
}

void Purge::drop_pages(std::uint64_t spared_bytes, Effects* effects) {
  std::vector<std::pair<std::uint64_t, PageNumber>> newest_first;
  parts_.paged.for_each_page([&](const Page& page) {
    if (!page.resident && page.alive.last() <= last_.value)
      newest_first.emplace_back(page.alive.last(), page.number);
  });
  std::sort(newest_first.rbegin(), newest_first.rend());
  const std::uint64_t ready_before = parts_.ready.size();
  for (const auto& [last, number] : newest_first) {
    if (spared_bytes == 0) {
      parts_.paged.purge_page(number, parts_.deduplication.get(), effects);
      continue;
    }
    // Never more than the real size, so that no message is dropped which would fit.
    const Page& page = *parts_.paged.find_page(number);
    spared_bytes -=
        std::min(spared_bytes, page.body_bytes + page.header_bytes + page.count * kStoredOverhead);
  }
  count_unread(ready_before - parts_.ready.size());
}

void Purge::drop_unreadable(PageNumber page, Effects* effects) {
  const std::uint64_t ready_before = parts_.ready.size();
  parts_.paged.purge_page_up_to(page, last_, parts_.deduplication.get(), effects);
  count_unread(ready_before - parts_.ready.size());
}

void Purge::count_unread(std::uint64_t dropped) {
  departures_.count_discard({reason_, dropped});
  count_ += dropped;
  if (parts_.selection && dropped > 0) parts_.selection->sweep();
}

void Purge::drop_offloaded(Effects* effects, bool with_held) {
  using enum Offloaded::State;
  OffloadedMessages& offloaded = *parts_.paged.offloaded();
  const bool is_kept = !with_held && departures_.keeps(reason_);
  offloaded.for_each([&](std::uint64_t seq, Offloaded message) {
    if (message.state == kReady || (message.state == kDying && !with_held)) return;
    if (message.state == kUnacked) parts_.unacked.give_credit_back(ConsumerId(message.detail));
    if (is_kept) {
      message.state = kReady;
      offloaded.replace(seq, message);
      ++returned_;
      return;
    }
    departures_.count_discard({reason_});
    if (parts_.deduplication) parts_.deduplication->remove(MessageSeq(seq));
    if (parts_.paged.remove_offloaded(seq, effects).appended) add_to_settled_run(seq, effects);
  });
  if (parts_.selection) parts_.selection->sweep();
}

void Purge::drop_unsettled(Effects* effects, bool with_held) {
  if (parts_.paged.offloaded() != nullptr) drop_offloaded(effects, with_held);
  std::exchange(parts_.dead, {}).for_each([&](const Entry& entry) {
    departures_.drop(entry, {reason_}, effects);
  });
  std::vector<MessageSeq> seqs;
  for (const auto& [seq, held] : parts_.unacked) {
    if (with_held || held.consumer != Unacked::kHeldDeath) seqs.emplace_back(seq);
  }
  std::ranges::sort(seqs);
  for (const MessageSeq seq : seqs) {
    if (const auto held = parts_.unacked.take(seq))
      departures_.drop(held->entry, {reason_}, effects);
  }
}

}  // namespace leveret::queue
