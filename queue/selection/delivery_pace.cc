#include "queue/selection/delivery_pace.h"

#include <algorithm>

#include "config/model/arguments.h"

namespace leveret::queue {
namespace {

// Timers run late. The schedule makes up for this much, or high rates could not be reached.
constexpr double kPaceCatchUpMs = 4;
// A delivery that is later than this follows an idle period, and starts a new schedule.
constexpr double kPaceIdleMs = 50;
// A longer second keeps the limit despite catching up, and despite the clock's resolution of 1 ms.
constexpr double kPacedSecondMs = 1000 + kPaceCatchUpMs + 1;

}  // namespace

void DeliveryPace::set_rate(std::optional<double> rate) {
  if (!rate) {
    *this = {};
    return;
  }
  interval_ms_ = std::min(kPacedSecondMs / *rate, static_cast<double>(config::kExpiryMaxMs));
  if (last_slot_ms_) wait_until_ = static_cast<MonotonicMs>(*last_slot_ms_ + interval_ms_);
}

void DeliveryPace::schedule_next(MonotonicMs now) {
  const auto now_ms = static_cast<double>(now);
  const double slot = last_slot_ms_ ? *last_slot_ms_ + interval_ms_ : now_ms;
  last_slot_ms_ = now_ms - slot > kPaceIdleMs ? now_ms : std::max(slot, now_ms - kPaceCatchUpMs);
  const auto next = static_cast<MonotonicMs>(*last_slot_ms_ + interval_ms_);
  // A wait that has run out stays until end_wait(), which makes the queue serve its other clients.
  if (next > now) wait_until_ = next;
}

bool DeliveryPace::end_wait(MonotonicMs now) {
  if (now < wait_until_) return false;
  wait_until_ = kNever;
  return true;
}

}  // namespace leveret::queue
