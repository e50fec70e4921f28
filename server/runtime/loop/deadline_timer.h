#pragma once

#include <functional>
#include <utility>

#include "protocol/base/clock.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/timers.h"

namespace leveret::server {

// A timer for a deadline that changes often, such as the next expiry in a queue. The timer is
// restarted only for an earlier deadline, so the callback may run when nothing is due any more. It
// must then ask for the remaining deadline again. The destructor cancels the timer.
//
// Home loop: the one given.
class DeadlineTimer {
 public:
  DeadlineTimer(Loop& loop, std::function<void()> on_due)
      : loop_(loop), on_due_(std::move(on_due)) {}
  DeadlineTimer(const DeadlineTimer&) = delete;
  DeadlineTimer& operator=(const DeadlineTimer&) = delete;
  ~DeadlineTimer() { cancel(); }

  // Makes sure that the callback is due at `deadline` or earlier.
  void run_by(MonotonicMs deadline) {
    if (timer_ && timer_.at <= deadline) return;
    cancel();
    timer_ = loop_.call_at(deadline, [this](Loop&) {
      timer_ = {};
      on_due_();
    });
  }
  void cancel() {
    if (timer_) loop_.cancel_timer(std::exchange(timer_, {}));
  }

 private:
  Loop& loop_;
  const std::function<void()> on_due_;
  TimerId timer_;
};

}  // namespace leveret::server
