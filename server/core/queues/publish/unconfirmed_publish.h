#pragma once

#include <string_view>
#include <vector>

#include "protocol/properties.h"
#include "server/core/queues/publish/ingress.h"

// Publishes whose outcome nobody waits for. Not for the control loop, nor for the middle of a
// queue's command.
namespace leveret::server {

// Gives a routed message to its queues.
void enqueue_unconfirmed(Loop& loop, const VhostView& vhost, queue::MessageRef message,
                         const Routed& routed, const std::vector<QueueId>& queues);

// Routes and enqueues a message of the broker's own. The body is copied only if a queue or an
// exchange's history takes the message.
void publish_as_broker(Loop& loop, const VhostView& vhost, std::string_view exchange,
                       std::string_view routing_key, const protocol::BasicProperties& properties,
                       std::string_view body);

// Whether a client with the default frame_max can receive and decode these headers. Other headers
// would make the message block its queue.
bool are_deliverable(std::string_view headers);

}  // namespace leveret::server
