#pragma once

#include <optional>
#include <string>
#include <string_view>

// The queues in which RabbitMQ keeps the subscriptions of MQTT and STOMP clients. Any thread.
namespace leveret::config {

// RabbitMQ has two queues for an MQTT session, whose names end in "qos0" and "qos1". Leveret has
// only the second. Returns that name for either queue, and nothing for any other queue.
std::optional<std::string> mqtt_session_queue_for(std::string_view rabbitmq_queue);

// RabbitMQ's name for the queue of a durable STOMP subscription. The exchange has no part in it.
// Empty: OpenSSL offers no MD5. REQUIRES: each argument is shorter than 64 KiB.
std::string rabbitmq_stomp_queue(std::string_view binding_key, std::string_view subscription_id);

}  // namespace leveret::config
