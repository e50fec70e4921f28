#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "queue/message/message.h"

// A message of an x-delayed-message exchange on its way into that exchange's queue and out of it
// again: there it has a time to live, and what expires goes on to the exchange's bindings.
namespace leveret::server {

// The queue in which an exchange's messages wait. Clients see its name, but may only ask for its
// message count.
inline constexpr std::string_view kDelayQueuePrefix = "amq.delayed-";
std::string delay_queue_name(std::string_view exchange);

// The same message as it waits: it expires when the delay in its header is over. Those that are due
// about the same time have the same priority, so that on the disk they lie together.
queue::MessageRef hold_back(const queue::Message& message, std::int64_t wall_ms);

// What a message that has waited goes on as.
struct Resumed {
  // With the delay in its header negated, as RabbitMQ's plugin does it: no other
  // x-delayed-message delays it again.
  queue::MessageRef message;
  std::string headers;                  // its own, entries of a table
  std::vector<std::string> extra_keys;  // of the headers CC and BCC
};
Resumed resume(const queue::Message& held);

}  // namespace leveret::server
