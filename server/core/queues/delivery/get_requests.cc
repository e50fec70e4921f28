#include "server/core/queues/delivery/get_requests.h"

#include <utility>
#include <vector>

#include "server/core/gather/responder.h"
#include "server/core/queues/delivery/delivery_count.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/queue_host.h"

namespace leveret::server {

void GetRequests::add(Request request) {
  loop_.assert_home();
  request.since = loop_.now();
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
  for (const Request& request : std::exchange(waiting_, {})) request.answer(std::nullopt, nullptr);
}

void GetRequests::refuse_overdue(const std::string& problem) {
  loop_.assert_home();
  constexpr MonotonicMs kPatienceMs = 5000;
  const protocol::AmqpError error =
      host_.identity().error(protocol::ReplyCode::kPreconditionFailed, problem.c_str());
  while (!waiting_.empty() && loop_.now() - waiting_.front().since >= kPatienceMs) {
    const Answer answer = std::move(waiting_.front().answer);
    waiting_.pop_front();
    answer(std::nullopt, &error);
  }
}

bool GetRequests::take_first_fitting(const Request& request, std::optional<queue::Got>* got,
                                     queue::Effects* effects) {
  // Every request looks at the skipped messages again.
  constexpr std::size_t kSkippedMax = 100;
  queue::MessageQueue& core = host_.core();
  std::vector<MessageSeq> skipped;
  bool is_ready = false;
  while ((is_ready = core.ready_to_get(loop_.now(), effects))) {
    auto next =
        core.get(request.no_ack, loop_.now(), effects, host_.header_limit(request.frame_max));
    if (!next) break;
    *got = std::move(next);
    if (!(*got)->withheld || skipped.size() == kSkippedMax) break;
    const auto held = core.get(/*no_ack=*/false, loop_.now(), effects, UINT32_MAX);
    if (!held) break;
    skipped.push_back(held->seq);
  }
  for (const MessageSeq seq : skipped) core.undeliver(seq);
  return is_ready;
}

bool GetRequests::try_answer(const Request& request) {
  if (queues_of(loop_).lease_expired() || host_.is_draining()) return false;
  EffectsLease effects(loop_);
  std::optional<queue::Got> got;
  if (!take_first_fitting(request, &got, effects.get())) {
    host_.execute(*effects);
    return false;
  }
  QueueStatistics& statistics = host_.statistics();
  if (got && !got->withheld) {
    statistics.set_delivered_at(loop_.now());
    statistics.count_delivery(request.no_ack ? Count::kGetNoAck : Count::kGet, got->redelivered);
    name_responder(host_.identity().name, &got->message);
    // As in RabbitMQ 3.10, basic.get is also told a delivery count of 0.
    if (host_.counts_deliveries())
      got->message = with_delivery_count(*got->message, got->delivery_count);
  } else if (!got) {
    statistics.count(Count::kGetEmpty);
  }
  host_.execute(*effects);
  request.answer(std::move(got), nullptr);
  return true;
}

}  // namespace leveret::server
