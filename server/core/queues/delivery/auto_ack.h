#pragma once

#include <string>
#include <vector>

#include "protocol/base/ids.h"
#include "queue/entry.h"

// A queue settles a message when it delivers it to a consumer without acks. Whoever has the
// delivery then keeps an AutoAcked until the client's socket has taken the last byte, and gives it
// back if that does not happen.
namespace leveret::server {

class Loop;

struct AutoAcked {
  QueueId queue;
  queue::Entry entry;
};

// `delivery` is a queue::Effect, a DeliverMail or a queue::Got.
template <typename Delivery>
AutoAcked auto_acked(const QueueId& queue, const Delivery& delivery) {
  return {queue,
          {.seq = delivery.seq,
           .message = delivery.message,
           .published_at = delivery.published_at,
           .delivery_count = delivery.delivery_count,
           .redelivered = delivery.redelivered,
           .plain_returns = delivery.plain_returns}};
}

// Returns the messages to their queues; see MessageQueue::take_back(). They go by mail, so a queue
// may be in the middle of a command. Those of a deleted queue count as deleted with it. If the
// broker has forced their client out, they are a loss of `blamed_vhost` instead.
void give_back(Loop& loop, std::vector<AutoAcked> unsent, const std::string& blamed_vhost = "");

}  // namespace leveret::server
