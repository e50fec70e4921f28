#include "queue/store/settled_ahead.h"

#include <algorithm>
#include <iterator>

#include "queue/entry.h"

namespace leveret::queue::store {

void SettledAhead::forget(const SettleRun& run) {
  const std::uint64_t end = end_of(run);
  auto at = runs_.upper_bound(run.first);
  if (at != runs_.begin()) --at;
  while (at != runs_.end() && at->first < QueueSeq{run.first.queue, end}) {
    const auto [first, behind] = *at;
    if (first.queue != run.first.queue || behind <= run.first.seq) {
      ++at;
      continue;
    }
    at = runs_.erase(at);
    if (first.seq < run.first.seq) runs_[first] = run.first.seq;
    if (behind > end) runs_[{first.queue, end}] = behind;
  }
}

std::uint64_t SettledAhead::end_of(const SettleRun& run) {
  return run.first.seq + std::min<std::uint64_t>(run.length, kEverything - run.first.seq);
}

bool SettledAhead::contains(const QueueSeq& place) const {
  const auto behind = runs_.upper_bound(place);
  if (behind == runs_.begin()) return false;
  const auto& [first, end] = *std::prev(behind);
  return first.queue == place.queue && place.seq < end;
}

}  // namespace leveret::queue::store
