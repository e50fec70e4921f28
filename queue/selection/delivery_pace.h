#pragma once

#include <optional>

#include "queue/entry.h"

namespace leveret::queue {

// Spaces the deliveries of a queue with x-delivery-rate. No second has more deliveries than the
// rate, rounded up, and an idle queue saves none for later.
class DeliveryPace {
 public:
  // In messages per second; nothing: no limit. A new rate counts from the last delivery.
  void set_rate(std::optional<double> rate);
  bool is_on() const { return interval_ms_ > 0; }
  bool allows(MonotonicMs now) const { return !is_waiting() || now >= wait_until_; }
  void note_delivery(MonotonicMs now) {
    if (is_on()) schedule_next(now);
  }

  // True from a delivery that delays the next one, until end_wait() has returned true.
  bool is_waiting() const { return wait_until_ != kNever; }
  // kNever unless is_waiting().
  MonotonicMs wait_until() const { return wait_until_; }
  bool end_wait(MonotonicMs now);

 private:
  void schedule_next(MonotonicMs now);

  double interval_ms_ = 0;
  std::optional<double> last_slot_ms_;  // The time for which the last delivery was scheduled.
  MonotonicMs wait_until_ = kNever;
};

}  // namespace leveret::queue
