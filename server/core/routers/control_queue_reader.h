#pragma once

#include <deque>
#include <memory>

#include "server/core/queues/queue_host.h"
#include "server/core/routers/control_request.h"

namespace leveret::server {

// The broker as the consumer of a router's control queue. It works in steps: the control loop
// stores what some messages ask for, refused ones are passed on, and all are acknowledged. The next
// step begins when that is durable, so a crash repeats one step at most; a step is one message or a
// run of subscribes, which may be repeated (exchange/content/subscription.h).
//
// Home loop: the queue's. Lifetime: owned by the queue's host.
class ControlQueueReader final : public InnerConsumer,
                                 public std::enable_shared_from_this<ControlQueueReader> {
 public:
  ControlQueueReader(Loop& loop, QueueHost& queue, RouterName router);

  Taken deliver(const queue::Effect& delivery) override;
  std::vector<MessageSeq> unacknowledged() const override;

 private:
  struct Delivery {
    MessageSeq seq;
    queue::MessageRef message;
    bool stored = false;
  };

  // Returns a callback that ignores its arguments and calls `member` if this object still exists.
  auto weak_callback(void (ControlQueueReader::*member)());
  void begin_step();
  void on_answer(const std::optional<ControlRequests>& answer);
  void finish_part();
  void end_step();

  Loop& loop_;
  QueueHost& queue_;
  const RouterName router_;
  std::deque<Delivery> deliveries_;
  bool busy_ = false;
  std::size_t in_step_ = 0;     // how many of the first deliveries_ are in this step
  std::size_t parts_left_ = 0;  // pending operations before the step is acknowledged
};

}  // namespace leveret::server
