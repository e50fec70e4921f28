#include "server/core/durability/async_sync.h"

namespace leveret::server {

void AsyncSync::request() {
  if (requests_.fetch_add(1) == 0) run();
}

void AsyncSync::stop() {
  const Lock lock(stop_mutex_);
  stopped_ = true;
}

void AsyncSync::run() {
  while (true) {
    const std::uint64_t covered = requests_.load();
    const bool started = start_([self = shared_from_this(), covered] {
      const Lock lock(self->stop_mutex_);
      if (!self->stopped_ && self->finish(covered)) self->run();
    });
    if (started || !finish(covered)) return;
  }
}

bool AsyncSync::finish(std::uint64_t covered) {
  finished_();
  return requests_.fetch_sub(covered) != covered;
}

}  // namespace leveret::server
