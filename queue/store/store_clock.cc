#include "queue/store/store_clock.h"

#include <cstdlib>
#include <utility>

namespace leveret::queue::store {

namespace {

// When the two clocks differ by so much more or less than before, somebody has set the wall clock.
constexpr std::int64_t kClockStepMs = 1000;
constexpr MonotonicMs kClockTrustMs = 3'600'000;

}  // namespace

StoreClock::StoreClock(const Clock& clock, Journal& journal, const ClockNote& stored,
                       OnStep on_step)
    : clock_(clock),
      journal_(journal),
      on_step_(std::move(on_step)),
      difference_(wall_minus_monotonic()),
      offset_(stored.offset_ms),
      shift_(difference_ + offset_) {
  const std::int64_t behind = stored.time_ms - now().time_ms;
  if (behind <= kClockStepMs) return;
  // The offset stays, because the clock may be right again at the next start.
  behind_at_start_ = behind;
  shift_ += behind;
  trust_at_ = clock.now_ms() + kClockTrustMs;
}

void StoreClock::observe() {
  const auto is_due = [this] {
    const MonotonicMs time = clock_.now_ms();
    return std::abs(clock_.wall_ms() - time - difference_) > kClockStepMs || time >= trust_at_;
  };
  if (!is_due()) return;
  const Lock lock(mutex_);
  // The thread may also have been paused between its two readings.
  if (!is_due()) return;
  trust_at_ = INT64_MAX;
  const std::int64_t difference = wall_minus_monotonic();
  const std::int64_t step = difference - difference_.exchange(difference);
  if (journal_.allow_format(kSharedBodyFormat, /*is_urgent=*/true)) {
    offset_ = shift_ - difference;
    journal_.note_clock(now());
  } else {
    shift_ = difference + offset_;
  }
  if (on_step_ && std::abs(step) > kClockStepMs) on_step_(step);
}

}  // namespace leveret::queue::store
