#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"

namespace leveret::server {

// Finds out whether the broker's threads make progress. Health checks, the systemd watchdog and the
// handover of a leader all rest on it.
//
// It counts its own rounds instead of time, so a pause of the whole process or machine is no hang.
// It has a thread of its own. After start(), any thread may use it.
class ProgressWatch {
 public:
  using Post = std::function<void(std::function<void()>)>;

  ProgressWatch() = default;
  ProgressWatch(const ProgressWatch&) = delete;
  ProgressWatch& operator=(const ProgressWatch&) = delete;
  ~ProgressWatch() { stop(); }

  // A thread hangs if it does not run a posted task within `limit_ms`. While it uses CPU time, it
  // gets six times as long. `problem` is the clause for that case.
  void watch_thread(std::string problem, MonotonicMs limit_ms, Post post);
  // is_waiting() is called in each round. `is_hang`: a restart may end the wait.
  void watch(std::string problem, MonotonicMs limit_ms, bool is_hang,
             std::function<bool()> is_waiting);
  void start(bool feeds_watchdog);
  void stop();
  // One round, which stands for so much time. Without start(), the caller's thread runs them.
  void check(MonotonicMs round_ms);

  struct Stall {
    std::string problem;  // empty: there is none
    bool is_hang = false;
  };
  Stall stall() const;

 private:
  struct Probe {
    Stall stall;
    MonotonicMs limit_ms = 0;
    // Returns how much of the round counts as waiting. 0 means progress.
    std::function<MonotonicMs(MonotonicMs round_ms)> look;
    MonotonicMs waited_ms = 0;
  };

  void run(bool feeds_watchdog);

  std::vector<Probe> probes_;
  mutable Mutex mutex_;
  std::condition_variable wake_;
  Stall stall_ LV_GUARDED_BY(mutex_);
  bool is_stopping_ LV_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace leveret::server
