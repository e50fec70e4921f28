#include "server/tools/bench/workers.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "server/tools/bench/error.h"
#include "server/tools/bench/now.h"

namespace leveret::bench {

void Workers::start(std::function<void()> work) {
  threads_.emplace_back([this, work = std::move(work)] {
    try {
      work();
    } catch (...) {
      const Lock lock(mutex_);
      if (!error_) error_ = std::current_exception();
      stop_ = true;
    }
  });
}

void Workers::wait_for_seconds(std::uint64_t seconds,
                               const std::function<std::uint64_t()>& progress) {
  const std::uint64_t end = now_ns() + seconds * kSecondNs;
  const auto left = [end] { return end - std::min(end, now_ns()); };
  // Each look takes a core from the broker for a moment.
  watch([&] { return std::min(left(), kSecondNs / 10); }, progress);
}

void Workers::wait(const std::function<bool()>& done,
                   const std::function<std::uint64_t()>& progress) {
  watch([&] { return done() ? 0 : kSecondNs / 1000; }, progress);
}

void Workers::watch(const std::function<std::uint64_t()>& pause_ns,
                    const std::function<std::uint64_t()>& progress) {
  const std::uint64_t limit = static_cast<std::uint64_t>(timeout_seconds_) * kSecondNs;
  std::uint64_t last = progress();
  std::uint64_t last_at = now_ns();
  while (const std::uint64_t pause = pause_ns()) {
    std::this_thread::sleep_for(std::chrono::nanoseconds(pause));
    rethrow();
    if (const std::uint64_t current = progress(); current != last) {
      last = current;
      last_at = now_ns();
    } else if (now_ns() - last_at > limit) {
      throw BenchError("nothing happened for " + std::to_string(timeout_seconds_) +
                       " s; the count is " + std::to_string(last));
    }
  }
}

void Workers::finish() {
  join();
  rethrow();
}

void Workers::join() {
  stop_ = true;
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

void Workers::rethrow() {
  const Lock lock(mutex_);
  if (error_) std::rethrow_exception(std::exchange(error_, nullptr));
}

void in_parallel(std::uint64_t lanes, const std::function<void(std::uint64_t lane)>& work) {
  Workers workers(0);
  for (std::uint64_t lane = 0; lane < lanes; ++lane) workers.start([&, lane] { work(lane); });
  workers.finish();
}

}  // namespace leveret::bench
