#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "protocol/base/mutex.h"

namespace leveret::server {

// Threads for jobs that block or compute for long, which no loop may do. They start when they are
// needed, and give way to the loops. Any thread.
class Workers {
 public:
  Workers(std::string name, std::size_t most) : name_(std::move(name)), most_(most) {}
  ~Workers() { stop(); }

  // Jobs begin in order, and must not throw.
  void post(std::function<void()> job);
  // Waits for the jobs that have begun, and drops all others, later ones included.
  void stop();

 private:
  void run();

  const std::string name_;
  const std::size_t most_;
  Mutex mutex_;
  std::condition_variable wake_;
  std::deque<std::function<void()>> jobs_ LV_GUARDED_BY(mutex_);
  std::vector<std::thread> threads_ LV_GUARDED_BY(mutex_);
  std::size_t busy_ LV_GUARDED_BY(mutex_) = 0;
  bool stopped_ LV_GUARDED_BY(mutex_) = false;
};

}  // namespace leveret::server
