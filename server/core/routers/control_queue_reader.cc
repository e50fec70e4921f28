#include "server/core/routers/control_queue_reader.h"

#include <utility>

#include "server/core/auth/login.h"
#include "server/core/control/control.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/routers/router_messages.h"
#include "server/core/routers/routers.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kRetryMs = 250;

}  // namespace

ControlQueueReader::ControlQueueReader(Loop& loop, QueueHost& queue, RouterName router)
    : loop_(loop), queue_(queue), router_(std::move(router)) {}

auto ControlQueueReader::weak_callback(void (ControlQueueReader::*member)()) {
  return [weak = weak_from_this(), member](const auto&...) {
    if (const auto self = weak.lock()) ((*self).*member)();
  };
}

Receiver::Taken ControlQueueReader::deliver(const queue::Effect& delivery) {
  loop_.assert_home();
  deliveries_.push_back({delivery.seq, delivery.message, delivery.appended});
  // Start the step later, because the queue is still delivering and more messages may follow.
  if (!std::exchange(busy_, true)) {
    loop_.send(loop_.index(), Task(weak_callback(&ControlQueueReader::begin_step)));
  }
  return Taken::kYes;
}

std::vector<MessageSeq> ControlQueueReader::unacknowledged() const {
  loop_.assert_home();
  std::vector<MessageSeq> seqs;
  seqs.reserve(deliveries_.size());
  for (const Delivery& delivery : deliveries_) seqs.push_back(delivery.seq);
  return seqs;
}

void ControlQueueReader::begin_step() {
  busy_ = !deliveries_.empty();
  if (!busy_ || store_of(loop_).failed()) return;
  ControlRequests requests;
  for (const Delivery& delivery : deliveries_) {
    ControlRequest request =
        read_control_request(*delivery.message, router_, *loop_.part<Users>().table);
    const bool needs_own_step = request.message.op != exchange::ControlMessage::Op::kSubscribe;
    if (!needs_own_step || requests.empty()) requests.push_back(std::move(request));
    if (needs_own_step) break;
  }
  in_step_ = requests.size();
  using Answer = std::optional<ControlRequests>;
  ask<Answer>(
      loop_, loop_.loops().control_index(),
      [router = router_, id = queue_.id(), requests](Loop& control, const Reply<Answer>& reply) {
        control.part<Routers>().apply_requests(router, id, requests, reply);
      },
      [weak = weak_from_this()](Loop&, const Answer& answer) {
        if (const auto self = weak.lock()) self->on_answer(answer);
      });
}

void ControlQueueReader::on_answer(const std::optional<ControlRequests>& answer) {
  if (!answer) {
    loop_.call_at(loop_.now() + kRetryMs, weak_callback(&ControlQueueReader::begin_step));
    return;
  }
  parts_left_ = 1;
  for (std::size_t i = 0; i < in_step_; ++i) {
    const std::optional<Refusal>& refusal = (*answer)[i].refusal;
    if (!refusal) continue;
    ++parts_left_;
    forward_refused(loop_, router_, *deliveries_[i].message, *refusal,
                    weak_callback(&ControlQueueReader::finish_part));
  }
  finish_part();
}

void ControlQueueReader::finish_part() {
  if (--parts_left_ == 0) end_step();
}

void ControlQueueReader::end_step() {
  std::vector<MessageSeq> seqs;
  bool stored = false;
  for (; in_step_ > 0; --in_step_) {
    seqs.push_back(deliveries_.front().seq);
    stored |= deliveries_.front().stored;
    deliveries_.pop_front();
  }
  queue_.settle(SettleKind::kAck, seqs);
  if (!stored) return begin_step();
  store_of(loop_).when_durable(weak_callback(&ControlQueueReader::begin_step));
}

}  // namespace leveret::server
