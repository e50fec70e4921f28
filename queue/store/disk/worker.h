#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <thread>
#include <utility>

#include "protocol/base/mutex.h"

namespace leveret::queue::store {

// Does the store's slow work, one job after the other: pages are written and read, the state is
// saved. Tests run the jobs themselves, at a time of their choosing.
class Worker {
 public:
  virtual ~Worker() = default;
  // Any thread.
  virtual void post(std::function<void()> job) = 0;
  // Before all that was posted with post() and has not begun: a consumer waits for it.
  virtual void post_first(std::function<void()> job) { post(std::move(job)); }
};

// A thread of its own.
class ThreadWorker final : public Worker {
 public:
  ThreadWorker();
  // The thread begins only with the first job.
  explicit ThreadWorker(const char* name) : name_(name) {}
  // Runs what was posted before.
  ~ThreadWorker() override;

  void post(std::function<void()> job) override;
  void post_first(std::function<void()> job) override;

 private:
  void run();
  void start() LV_REQUIRES(mutex_);

  const char* const name_ = "store";

  Mutex mutex_;
  std::condition_variable wake_;
  std::deque<std::function<void()>> jobs_ LV_GUARDED_BY(mutex_);
  std::deque<std::function<void()>> first_jobs_ LV_GUARDED_BY(mutex_);
  bool stop_ LV_GUARDED_BY(mutex_) = false;
  bool started_ LV_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace leveret::queue::store
