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
  // While this exists, the calling worker does not count toward `most`: its pool may start another
  // thread for the jobs behind it. The caller has to limit how many threads wait like this. It has
  // no effect on a thread that is not a worker.
  class Waiting {
   public:
    Waiting();
    ~Waiting();
    Waiting(const Waiting&) = delete;
    Waiting& operator=(const Waiting&) = delete;

    // stop() is waiting for this job.
    bool pool_stops() const;

   private:
    Workers* const pool_;
  };

  Workers(std::string name, std::size_t most) : name_(std::move(name)), most_(most) {}
  ~Workers() { stop(); }

  // Jobs begin in order. An exception ends only its job, and is logged.
  void post(std::function<void()> job);
  // Waits for the jobs that have begun, and drops all others, later ones included.
  void stop();

 private:
  void run();
  void wake_or_start_thread() LV_REQUIRES(mutex_);

  const std::string name_;
  const std::size_t most_;
  Mutex mutex_;
  std::condition_variable wake_;
  std::deque<std::function<void()>> jobs_ LV_GUARDED_BY(mutex_);
  std::vector<std::thread> threads_ LV_GUARDED_BY(mutex_);
  std::size_t busy_ LV_GUARDED_BY(mutex_) = 0;
  std::size_t waiting_ LV_GUARDED_BY(mutex_) = 0;  // of busy_
  bool stopped_ LV_GUARDED_BY(mutex_) = false;
};

}  // namespace leveret::server
