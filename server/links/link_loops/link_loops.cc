#include "server/links/link_loops/link_loops.h"

namespace leveret::server {

LinkWaker LinkLoops::place() {
  const Lock lock(mutex_);
  std::unique_ptr<LinkTasks>& loop = loops_[++last_id_ % loops_.size()];
  if (!loop) loop = std::make_unique<LinkTasks>();
  return {loop.get(), last_id_};
}

void LinkLoops::stop() {
  {
    const Lock lock(mutex_);
    for (const auto& loop : loops_) {
      if (loop) loop->stop();
    }
  }
  lookups_.stop();
  workers_.stop();
}

}  // namespace leveret::server
