#include "server/core/clients/publish/confirms.h"

#include <cstddef>

namespace leveret::server {

std::uint64_t Confirms::add(std::uint32_t pending) {
  entries_.push_back({pending, false, false});
  if (pending == 0) ++settled_;
  return last();
}

void Confirms::settle(std::uint64_t tag, bool accepted) {
  if (tag < first_ || tag > last()) return;
  Entry& entry = entries_[tag - base_];
  if (entry.pending == 0) return;
  entry.refused |= !accepted;
  if (--entry.pending == 0) ++settled_;
}

void Confirms::expect_more(std::uint64_t tag, std::uint32_t pending) {
  Entry& entry = entries_[tag - base_];
  if (entry.pending == 0 && pending > 0) --settled_;
  entry.pending += pending;
}

void Confirms::take_replies(std::vector<Reply>* replies, bool all) {
  if (settled_ == 0) return;
  const std::uint64_t end = all ? last() + 1 : last();
  // The settled run at the front: acknowledged in one go up to each refused tag.
  std::uint64_t ack_up_to = 0;
  std::uint64_t run = 0;
  const auto end_run = [&] {
    if (run > 0) replies->push_back({ack_up_to, run > 1, false});
    acked_ += std::exchange(run, 0);
  };
  while (first_ < end && entries_[first_ - base_].pending == 0) {
    const Entry entry = entries_[first_ - base_];
    if (entry.told) {
      --told_;
      // No acknowledgement may cover a tag that was refused.
      if (entry.refused) end_run();
    } else {
      --settled_;
      if (entry.refused) {
        end_run();
        replies->push_back({first_, false, true});
      } else {
        ack_up_to = first_;
        ++run;
      }
    }
    ++first_;
  }
  end_run();
  // Settled ahead of an unsettled one: one by one.
  for (std::size_t i = 0; settled_ > 0 && first_ + i < end; ++i) {
    Entry& entry = entries_[first_ - base_ + i];
    if (entry.pending != 0 || entry.told) continue;
    entry.told = true;
    if (!entry.refused) ++acked_;
    ++told_;
    --settled_;
    replies->push_back({first_ + i, false, entry.refused});
  }
  drop_finished();
}

void Confirms::drop_finished() {
  constexpr std::size_t kEntriesKept = 256;
  const std::size_t finished = first_ - base_;
  // No more entries are moved than are dropped, so the cost of a publish stays constant.
  if (2 * finished < entries_.size()) return;
  entries_.erase(entries_.begin(), entries_.begin() + static_cast<std::ptrdiff_t>(finished));
  base_ = first_;
  if (entries_.capacity() > kEntriesKept + 8 * entries_.size()) entries_.shrink_to_fit();
}

}  // namespace leveret::server
