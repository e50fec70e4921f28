#pragma once

#include <string_view>

// The queue in which a vhost keeps its discarded messages, and what it adds to each of them.
//
// The name does not identify the queue, because a user's queue may have it. The broker's own queue
// has QueueSettings::holds_discards, and its id is RouteTables::discarded_queue. It is not among
// RouteTables::queues, so nothing can be routed to it.
//
// A kept message has its original exchange, routing key, properties and body. The `expiration`
// property stays too, but has no effect: Message::expiration_ms() is -1.
namespace leveret::server {

inline constexpr std::string_view kDiscardedQueue = "leveret.discarded";

// One of config::kDiscardReasonNames. A lost dead letter has the reason of its loss.
inline constexpr std::string_view kDiscardReasonHeader = "x-discard-reason";
// An AMQP timestamp, in seconds. All other headers are strings.
inline constexpr std::string_view kDiscardTimeHeader = "x-discard-time";
inline constexpr std::string_view kDiscardExchangeHeader = "x-discard-exchange";
inline constexpr std::string_view kDiscardRoutingKeyHeader = "x-discard-routing-key";
// The queue that had or refused the message. Missing if the message reached no queue.
inline constexpr std::string_view kDiscardQueueHeader = "x-discard-queue";
// Present only if a user has caused a purge or deletion.
inline constexpr std::string_view kDiscardUserHeader = "x-discard-user";
// Present only if the reason alone says too little; see Discard::because.
inline constexpr std::string_view kDiscardDetailHeader = "x-discard-detail";

// The broker first removes these headers, so a publisher cannot forge them.
constexpr bool is_discard_header(std::string_view name) {
  return name == kDiscardReasonHeader || name == kDiscardTimeHeader ||
         name == kDiscardExchangeHeader || name == kDiscardRoutingKeyHeader ||
         name == kDiscardQueueHeader || name == kDiscardUserHeader || name == kDiscardDetailHeader;
}

}  // namespace leveret::server
