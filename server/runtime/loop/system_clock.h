#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>

#include "protocol/base/clock.h"

namespace leveret::server {

class SystemClock final : public Clock {
 public:
  // Goes on while the machine is suspended, unlike std::chrono::steady_clock: messages expire by
  // it.
  MonotonicMs now_ms() const override { return now_us() / 1000; }
  std::int64_t now_us() const override {
    timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    return std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
  }
  std::int64_t wall_ms() const override {
    return std::chrono::duration_cast<std::chrono::milliseconds>(
               std::chrono::system_clock::now().time_since_epoch())
        .count();
  }
};

}  // namespace leveret::server
