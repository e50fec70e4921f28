#include <algorithm>

#include "server/core/queues/delivery/consumer_dispatcher.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/queue_host.h"

// What Paging asks of a queue.
namespace leveret::server {

void QueueHost::keep_front_if_in_use(queue::PageSizes* sizes) const {
  constexpr MonotonicMs kInUseMs = 1000;
  const bool in_use =
      is_awaited() ||
      (dispatcher_->has_consumers() && sizes->pressure != queue::Pressure::kStarving) ||
      loop_.now() - statistics_.delivered_at() < kInUseMs;
  if (in_use) sizes->keep_bytes = std::max<std::uint64_t>(sizes->keep_bytes, 1);
}

std::uint64_t QueueHost::page_out(std::uint64_t bytes, queue::PageSizes sizes) {
  loop_.assert_home();
  keep_front_if_in_use(&sizes);
  EffectsLease effects(loop_);
  const std::uint64_t taken = core_.storage().page_out(bytes, sizes, effects.get());
  execute(*effects);
  // Returned messages cannot join a page while later ones are unacked.
  return taken < bytes && !stream_ && core_.storage().has_stuck_returns()
             ? taken + offload(bytes - taken, sizes)
             : taken;
}

std::uint64_t QueueHost::offload(std::uint64_t bytes, queue::PageSizes sizes) {
  loop_.assert_home();
  keep_front_if_in_use(&sizes);
  EffectsLease effects(loop_);
  const std::uint64_t taken = core_.storage().offload(bytes, sizes, effects.get());
  execute(*effects);
  return taken;
}

bool QueueHost::list_returned(std::uint64_t bytes) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  const bool has_work = core_.storage().list_returned(bytes, effects.get());
  execute(*effects);
  return has_work;
}

}  // namespace leveret::server
