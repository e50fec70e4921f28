#pragma once

#include <memory>

#include "queue/removal/expendable_messages.h"
#include "server/core/queues/queue_identity.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

// Returns the rule that makes QoS 0 messages expendable, or null if the queue belongs to no MQTT
// session or shared subscription. A message has QoS 0 by its publish or by its subscriptions.
// The rule is used on `loop`, and `identity` must outlive it.
std::unique_ptr<queue::ExpendableRule> make_qos0_rule(Loop& loop, const QueueIdentity& identity);

}  // namespace leveret::server::mqtt
