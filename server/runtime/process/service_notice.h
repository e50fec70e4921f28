#pragma once

#include <cstdint>
#include <string_view>

// What systemd wants to hear of a service of Type=notify. Without systemd nothing happens.

namespace leveret::server {

// `state`: "READY=1", for example. Never blocks.
void notify_systemd(std::string_view state);

// Announces a stop, and extends the unit's stop timeout if that is too short for the drain.
void notify_systemd_of_stop(std::int64_t drain_ms);

// How often "WATCHDOG=1" is due; 0: nobody watches.
std::int64_t watchdog_interval_ms();

// For a thread that comes by often.
class Watchdog {
 public:
  void feed(std::int64_t now_ms) {
    if (interval_ms_ == 0 || now_ms < next_ms_) return;
    next_ms_ = now_ms + interval_ms_;
    notify_systemd("WATCHDOG=1");
  }

 private:
  const std::int64_t interval_ms_ = watchdog_interval_ms();
  std::int64_t next_ms_ = 0;
};

}  // namespace leveret::server
