#pragma once

#include <chrono>
#include <ctime>
#include <semaphore.h>

namespace leveret {

// Wakes one thread. Ringing takes no lock, and no system call unless that thread sleeps; a
// condition variable costs one more for its mutex. What was rung for is told by atomics.
class Doorbell {
 public:
  Doorbell() { sem_init(&rings_, 0, 0); }
  Doorbell(const Doorbell&) = delete;
  Doorbell& operator=(const Doorbell&) = delete;
  ~Doorbell() { sem_destroy(&rings_); }

  void ring() { sem_post(&rings_); }
  // The sleeper calls this before it looks for work.
  void clear() {
    while (sem_trywait(&rings_) == 0) {
    }
  }
  // Returns at once after a ring since clear(), and may return early.
  void wait_until(std::chrono::steady_clock::time_point until) {
    const auto ns = std::chrono::nanoseconds(until.time_since_epoch()).count();
    const timespec at{ns / std::nano::den, ns % std::nano::den};
    sem_clockwait(&rings_, CLOCK_MONOTONIC, &at);
  }

 private:
  sem_t rings_{};
};

}  // namespace leveret
