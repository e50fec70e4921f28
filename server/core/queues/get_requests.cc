#include "server/core/queues/get_requests.h"

#include <utility>

#include "server/core/queues/delivery_count.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/queue_host.h"

namespace leveret::server {

void GetRequests::add(Request request) {
  loop_.assert_home();
  if (!waiting_.empty() || !try_answer(request)) waiting_.push_back(std::move(request));
}

void GetRequests::serve() {
  loop_.assert_home();
  while (!waiting_.empty()) {
    const Request first = waiting_.front();
    if (!try_answer(first)) break;
    waiting_.pop_front();
  }
}

void GetRequests::abandon() {
  loop_.assert_home();
  for (const Request& request : std::exchange(waiting_, {})) request.answer(std::nullopt);
}

bool GetRequests::try_answer(const Request& request) {
  if (queues_of(loop_).lease_expired()) return false;
  EffectsLease effects(loop_);
  if (!host_.core().ready_to_get(loop_.now(), effects.get())) {
    host_.execute(*effects);
    return false;
  }
  std::optional<queue::MessageQueue::Got> got = host_.core().get(
      request.no_ack, loop_.now(), effects.get(), host_.header_limit(request.frame_max));
  QueueStatistics& statistics = host_.statistics();
  if (got) {
    statistics.set_delivered_at(loop_.now());
    statistics.count_delivery(request.no_ack ? Count::kGetNoAck : Count::kGet, got->redelivered);
    // As in RabbitMQ 3.10, basic.get is also told a delivery count of 0.
    if (host_.counts_deliveries())
      got->message = with_delivery_count(*got->message, got->delivery_count);
  } else {
    statistics.count(Count::kGetEmpty);
  }
  host_.execute(*effects);
  request.answer(std::move(got));
  return true;
}

}  // namespace leveret::server
