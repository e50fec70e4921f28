#pragma once

#include <atomic>
#include <cstdint>
#include <exception>
#include <functional>
#include <thread>
#include <vector>

#include "protocol/base/mutex.h"

namespace leveret::bench {

// Threads of one run, and the main thread's wait for what they do.
class Workers {
 public:
  explicit Workers(int timeout_seconds) : timeout_seconds_(timeout_seconds) {}
  ~Workers() { join(); }
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  void start(std::function<void()> work);
  const std::atomic<bool>& stop() const { return stop_; }
  void wait_for_seconds(std::uint64_t seconds, const std::function<std::uint64_t()>& progress);
  // Until done() is true. Throws what a worker threw, or a BenchError when progress() has not
  // changed for the time limit.
  void wait(const std::function<bool()>& done, const std::function<std::uint64_t()>& progress);
  // Stops and joins; throws what a worker threw.
  void finish();

 private:
  // Sleeps again and again for as long as pause_ns() says, until that is 0.
  void watch(const std::function<std::uint64_t()>& pause_ns,
             const std::function<std::uint64_t()>& progress);
  void join();
  void rethrow();

  const int timeout_seconds_;
  std::atomic<bool> stop_{false};
  std::vector<std::thread> threads_;
  Mutex mutex_;
  std::exception_ptr error_ LV_GUARDED_BY(mutex_);
};

// Calls work(0) to work(lanes - 1) on threads of their own, and throws what one of them threw when
// all have ended. For work that does not wait for ever.
void in_parallel(std::uint64_t lanes, const std::function<void(std::uint64_t lane)>& work);

}  // namespace leveret::bench
