#include "server/core/alarms/progress_watch.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <pthread.h>
#include <spdlog/spdlog.h>
#include <utility>

#include "protocol/base/thread.h"
#include "server/runtime/process/service_notice.h"

namespace leveret::server {

namespace {

// What a watched thread leaves when it runs its task.
struct ThreadAnswer {
  std::atomic<bool> has_come{true};
  std::atomic<clockid_t> cpu_clock{CLOCK_MONOTONIC};  // A thread that is starting counts as busy.
};

}  // namespace

void ProgressWatch::watch_thread(std::string problem, MonotonicMs limit_ms, Post post) {
  constexpr MonotonicMs kBusyFactor = 6;
  const auto answer = std::make_shared<ThreadAnswer>();
  const auto task = [answer] {
    if (clockid_t own{}; pthread_getcpuclockid(pthread_self(), &own) == 0) answer->cpu_clock = own;
    answer->has_come = true;
  };
  auto look = [answer, task, post = std::move(post),
               before = timespec{}](MonotonicMs round_ms) mutable -> MonotonicMs {
    if (answer->has_come.exchange(false)) {
      post(task);
      return 0;
    }
    timespec cpu{};
    clock_gettime(answer->cpu_clock, &cpu);
    const bool has_run = cpu.tv_sec != before.tv_sec || cpu.tv_nsec != before.tv_nsec;
    before = cpu;
    return has_run ? round_ms / kBusyFactor + 1 : round_ms;
  };
  probes_.push_back({{std::move(problem), true}, limit_ms, std::move(look)});
}

void ProgressWatch::watch(std::string problem, MonotonicMs limit_ms, bool is_hang,
                          std::function<bool()> is_waiting) {
  probes_.push_back(
      {{std::move(problem), is_hang},
       limit_ms,
       [waits = std::move(is_waiting)](MonotonicMs round_ms) { return waits() ? round_ms : 0; }});
}

void ProgressWatch::start(bool feeds_watchdog) {
  thread_ = start_thread("progress", [this, feeds_watchdog] { run(feeds_watchdog); });
}

void ProgressWatch::stop() {
  if (!thread_.joinable()) return;
  {
    const Lock lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

ProgressWatch::Stall ProgressWatch::stall() const {
  const Lock lock(mutex_);
  return stall_;
}

void ProgressWatch::check(MonotonicMs round_ms) {
  Stall found;
  for (Probe& probe : probes_) {
    const MonotonicMs waited = probe.look(round_ms);
    probe.waited_ms = waited == 0 ? 0 : probe.waited_ms + waited;
    if (probe.waited_ms >= probe.limit_ms && !found.is_hang) found = probe.stall;
  }
  {
    const Lock lock(mutex_);
    if (std::exchange(stall_, found).problem == found.problem) return;
  }
  if (found.problem.empty()) return spdlog::warn("the broker makes progress again");
  spdlog::warn("the broker makes no progress, and fails its health checks: {}", found.problem);
}

void ProgressWatch::run(bool feeds_watchdog) {
  constexpr MonotonicMs kRoundMs = 1000;
  const MonotonicMs feed_ms = feeds_watchdog ? watchdog_interval_ms() : 0;
  const MonotonicMs round_ms = feed_ms > 0 ? std::min(feed_ms, kRoundMs) : kRoundMs;
  while (true) {
    check(round_ms);
    Lock lock(mutex_);
    if (wake_.wait_for(lock.native(), std::chrono::milliseconds(round_ms),
                       [this]() LV_REQUIRES(mutex_) { return is_stopping_; }))
      return;
    if (feed_ms > 0 && !stall_.is_hang) notify_systemd("WATCHDOG=1");
  }
}

}  // namespace leveret::server
