#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "queue/message/message.h"
#include "server/core/queues/delivery/consumer.h"
#include "server/core/queues/publish/loop_routes.h"

// Copies messages to amq.rabbitmq.trace in RabbitMQ's format. The copy is published in the next
// loop iteration, so the caller may be in the middle of a publish or of a queue's command. It is
// dropped if memory or disk space is low.
namespace leveret::server {

// `extra_keys` come from the headers CC and BCC. REQUIRES: the vhost has tracing.
void trace_publish(Loop& loop, const VhostView& vhost, const TracedClient& client,
                   const queue::MessageRef& message, std::span<const std::string> extra_keys,
                   const std::vector<QueueId>& queues);

// Does nothing for a trace message, whose trace would cause another delivery.
void trace_delivery(Loop& loop, const std::string& vhost, const TracedClient& client,
                    const queue::MessageRef& message, const std::string& queue_name,
                    bool redelivered);

}  // namespace leveret::server
