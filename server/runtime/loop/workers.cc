#include "server/runtime/loop/workers.h"

#include <algorithm>
#include <exception>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <system_error>
#include <unistd.h>

#include "protocol/base/thread.h"

namespace leveret::server {
namespace {

// The pool in which this thread counts as a worker.
thread_local Workers* counting_pool = nullptr;

}  // namespace

Workers::Waiting::Waiting() : pool_(std::exchange(counting_pool, nullptr)) {
  if (pool_ == nullptr) return;
  const Lock lock(pool_->mutex_);
  ++pool_->waiting_;
  if (!pool_->stopped_ && !pool_->jobs_.empty()) pool_->wake_or_start_thread();
}

Workers::Waiting::~Waiting() {
  if (pool_ == nullptr) return;
  counting_pool = pool_;
  const Lock lock(pool_->mutex_);
  --pool_->waiting_;
}

bool Workers::Waiting::pool_stops() const {
  if (pool_ == nullptr) return false;
  const Lock lock(pool_->mutex_);
  return pool_->stopped_;
}

void Workers::post(std::function<void()> job) {
  const Lock lock(mutex_);
  if (stopped_) return;
  jobs_.push_back(std::move(job));
  wake_or_start_thread();
}

void Workers::wake_or_start_thread() {
  wake_.notify_one();
  if (threads_.size() >= std::min(most_ + waiting_, busy_ + jobs_.size())) return;
  try {
    threads_.push_back(start_thread(name_, [this] { run(); }));
  } catch (const std::system_error& error) {
    spdlog::warn("cannot start another thread for {}, so its work waits: {}", name_, error.what());
  }
}

void Workers::stop() {
  Lock lock(mutex_);
  stopped_ = true;
  std::vector<std::thread> threads = std::exchange(threads_, {});
  wake_.notify_all();
  lock.unlock();
  for (std::thread& thread : threads) thread.join();
}

void Workers::run() {
  // On Linux this concerns the calling thread alone. The base is the main thread's priority, since
  // another worker may have started this thread.
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid())) + 5);
  counting_pool = this;
  Lock lock(mutex_);
  while (true) {
    wake_.wait(lock.native(), [this]() LV_REQUIRES(mutex_) {
      return stopped_ || (!jobs_.empty() && busy_ < most_ + waiting_);
    });
    if (stopped_) return;
    std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    ++busy_;
    lock.unlock();
    try {
      std::exchange(job, nullptr)();
    } catch (const std::exception& error) {
      spdlog::error("internal error: a job of the thread '{}' has failed: {}", name_, error.what());
    }
    lock.lock();
    --busy_;
  }
}

}  // namespace leveret::server
