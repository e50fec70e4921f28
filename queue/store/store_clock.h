#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "protocol/base/clock.h"
#include "queue/store/journal.h"

namespace leveret::queue::store {

// The time in which the store writes publish times: the wall clock plus an offset. A step of the
// wall clock changes the offset instead of this time, so it changes no age at the next start.
// All values are milliseconds. Any thread.
class StoreClock {
 public:
  using OnStep = std::function<void(std::int64_t step_ms)>;

  // `stored`: what recovery has found. If the wall clock is behind that, no time has passed since.
  // `on_step` may be null. The first two must outlive this object.
  StoreClock(const Clock& clock, Journal& journal, const ClockNote& stored, OnStep on_step);

  // This time minus the monotonic clock. It changes only at a step that cannot be stored, because
  // another node does not read that format.
  std::int64_t shift() const { return shift_.load(std::memory_order_relaxed); }
  ClockNote now() const { return {offset_, clock_.now_ms() + shift()}; }
  // How far the wall clock was behind at the start.
  std::int64_t behind_at_start() const { return behind_at_start_; }
  // Notices a step. It takes no lock unless there is one.
  void observe();

 private:
  std::int64_t wall_minus_monotonic() const { return clock_.wall_ms() - clock_.now_ms(); }

  const Clock& clock_;
  Journal& journal_;
  Mutex mutex_;  // of the thread that handles a step
  const OnStep on_step_ LV_GUARDED_BY(mutex_);

  std::atomic<std::int64_t> difference_;  // wall_minus_monotonic() since the last step
  std::atomic<std::int64_t> offset_;
  std::atomic<std::int64_t> shift_;
  std::int64_t behind_at_start_ = 0;
  // A clock that was behind at the start, and that nobody has corrected by then, is right.
  std::atomic<MonotonicMs> trust_at_{INT64_MAX};
};

}  // namespace leveret::queue::store
