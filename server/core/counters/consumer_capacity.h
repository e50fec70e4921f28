#pragma once

#include <cmath>

#include "protocol/base/clock.h"

namespace leveret::server {

// RabbitMQ's consumer capacity of a queue: the share of the recent time in which no message had to
// wait for a consumer. It is used on the queue's loop only.
class ConsumerCapacity {
 public:
  // Forgets the past. The queue calls it when it gets its first consumer.
  void restart(MonotonicMs now) {
    begin_period(now);
    free_ = weight_ = 0;
  }
  bool is_waiting() const { return is_waiting_; }
  // Messages have begun to wait, or the last one has left.
  void toggle(MonotonicMs now) {
    waited_ms_ += is_waiting_ ? now : -now;
    is_waiting_ = !is_waiting_;
  }

  // Adds the time since the last call to a moving average, and returns that: from 0 to 1. With
  // `ignores_waits`, all of that time counts as free.
  double measure(MonotonicMs now, bool ignores_waits) {
    constexpr double kHalfLifeMs = 5000;
    if (const auto period = static_cast<double>(now - measured_at_); period > 0) {
      const MonotonicMs waited = ignores_waits ? 0 : waited_ms_ + (is_waiting_ ? now : 0);
      const double kept = std::exp2(-period / kHalfLifeMs);
      free_ = free_ * kept + (1 - kept) * (1 - static_cast<double>(waited) / period);
      weight_ = weight_ * kept + (1 - kept);
      begin_period(now);
    }
    return weight_ == 0 ? 1 : std::round(free_ / weight_ * 1000) / 1000;
  }

 private:
  void begin_period(MonotonicMs now) {
    measured_at_ = now;
    waited_ms_ = is_waiting_ ? -now : 0;
  }

  MonotonicMs measured_at_ = 0;
  MonotonicMs waited_ms_ = 0;  // since `measured_at_`: the ends of the waits minus their beginnings
  double free_ = 0;
  double weight_ = 0;  // of the time since restart(); it approaches 1
  bool is_waiting_ = false;
};

}  // namespace leveret::server
