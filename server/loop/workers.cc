#include "server/loop/workers.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <system_error>

#include "protocol/base/thread.h"

namespace leveret::server {

void Workers::post(std::function<void()> job) {
  const Lock lock(mutex_);
  if (stopped_) return;
  jobs_.push_back(std::move(job));
  wake_.notify_one();
  if (threads_.size() >= std::min(most_, busy_ + jobs_.size())) return;
  try {
    threads_.push_back(start_thread(name_, [this] { run(); }));
  } catch (const std::system_error& error) {
    spdlog::warn("no further thread for {}, so its work waits: {}", name_, error.what());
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
  // On Linux this concerns the calling thread alone.
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + 5);
  Lock lock(mutex_);
  while (true) {
    wake_.wait(lock.native(), [this]() LV_REQUIRES(mutex_) { return stopped_ || !jobs_.empty(); });
    if (stopped_) return;
    std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    ++busy_;
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
    --busy_;
  }
}

}  // namespace leveret::server
