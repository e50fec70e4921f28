#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "server/links/link_loops/link_task.h"
#include "server/links/link_loops/target_lookups.h"

namespace leveret::server {

// The threads that all shovels and federation links share. Each starts when it is first needed.
// Any thread.
class LinkLoops {
 public:
  explicit LinkLoops(std::size_t count) : loops_(count) {}
  ~LinkLoops() { stop(); }

  // Chooses the loop of a new task. Throws std::runtime_error.
  LinkWaker place();
  TargetLookups& lookups() { return lookups_; }
  // For requests to the auth service and changes of the registry.
  Workers& workers() { return workers_; }
  // Ends all threads. Wakers stay valid.
  void stop();

 private:
  Mutex mutex_;
  std::vector<std::unique_ptr<LinkTasks>> loops_ LV_GUARDED_BY(mutex_);
  std::uint64_t last_id_ LV_GUARDED_BY(mutex_) = 0;
  TargetLookups lookups_;
  Workers workers_{"link-work", 8};
};

}  // namespace leveret::server
