#include "queue/store/disk/worker.h"

#include <utility>

#include "protocol/base/thread.h"

namespace leveret::queue::store {

ThreadWorker::ThreadWorker() {
  const Lock lock(mutex_);
  start();
}

void ThreadWorker::start() {
  if (!started_) thread_ = start_thread(name_, [this] { run(); });
  started_ = true;
}

ThreadWorker::~ThreadWorker() {
  {
    const Lock lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void ThreadWorker::post(std::function<void()> job) {
  {
    const Lock lock(mutex_);
    jobs_.push_back(std::move(job));
    start();
  }
  wake_.notify_one();
}

void ThreadWorker::post_first(std::function<void()> job) {
  {
    const Lock lock(mutex_);
    first_jobs_.push_back(std::move(job));
    start();
  }
  wake_.notify_one();
}

void ThreadWorker::run() {
  Lock lock(mutex_);
  while (true) {
    wake_.wait(lock.native(), [this]() LV_REQUIRES(mutex_) {
      return stop_ || !jobs_.empty() || !first_jobs_.empty();
    });
    auto& jobs = first_jobs_.empty() ? jobs_ : first_jobs_;
    if (jobs.empty()) return;
    auto job = std::move(jobs.front());
    jobs.pop_front();
    lock.unlock();
    job();
    job = nullptr;
    lock.lock();
  }
}

}  // namespace leveret::queue::store
