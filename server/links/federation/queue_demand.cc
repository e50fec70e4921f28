#include "server/links/federation/queue_demand.h"

#include <cstddef>
#include <utility>

#include "server/core/queues/home_queues.h"

namespace leveret::server {

QueueDemand::QueueDemand(Loop& loop) : loop_(loop) {
  loop.at(Step::kWrite, [this] {
    if (!watched_.empty()) review();
  });
}

void QueueDemand::watch(const QueueId& queue, std::shared_ptr<LinkInputs> inputs,
                        const LinkWaker& waker) {
  loop_.assert_home();
  watched_.push_back({queue, std::move(inputs), waker});
}

void QueueDemand::review() {
  // Many queues are reviewed less often than once per iteration.
  constexpr std::size_t kQueuesPerMs = 32;
  if (loop_.now() < review_at_) {
    if (!std::exchange(has_timer_, true)) loop_.call_at(review_at_, [](Loop&) {});
    return;
  }
  has_timer_ = false;
  review_at_ = loop_.now() + static_cast<MonotonicMs>(watched_.size() / kQueuesPerMs);
  std::erase_if(watched_, [](const Watched& it) { return it.inputs.use_count() == 1; });
  for (const Watched& it : watched_) {
    const bool demand = has_demand(it.queue);
    if (demand == it.inputs->has_demand) continue;
    it.inputs->has_demand = demand;
    it.waker.wake();
  }
}

bool QueueDemand::has_demand(const QueueId& queue) const {
  QueueHost* host = queues_of(loop_).find(queue);
  if (host == nullptr) return false;
  // Links consume with a negative priority. If they counted, messages would bounce between brokers.
  const queue::QueueConsumer* next = host->core().consumers().front();
  if (next == nullptr || next->priority < 0 || host->core().has_backlog()) return false;
  // A consumer with a rule stays idle however many messages arrive that it does not select.
  constexpr std::size_t kUnmatchedMax = 500;
  if (host->core().counts().ready < kUnmatchedMax) return true;
  const auto selection = host->core().selection_counts();
  return !selection || selection->unmatched < kUnmatchedMax;
}

}  // namespace leveret::server
