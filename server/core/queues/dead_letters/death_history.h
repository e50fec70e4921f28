#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/properties.h"
#include "queue/effects.h"

namespace leveret::server {

struct Death {
  std::string_view queue;
  queue::DeadLetterReason reason = queue::DeadLetterReason::kRejected;
  // As the message was published to that queue.
  std::string_view exchange;
  std::string_view routing_key;
  std::int64_t seconds = 0;  // since 1970
  // False: the dead-letter routing key replaces the CC keys, and the header goes.
  bool keep_cc = true;
  // A repeated death gets the field last-time, which only AMQP 1.0 has.
  bool with_last_time = false;
  std::uint8_t own_deaths = 0;  // Message::own_deaths() before this one
  std::uint32_t failures = 0;   // failed deliveries from that queue, if they are to be recorded
};

// The x-death header: where and why a message died, newest first, one entry for each queue and
// reason with a count. In the format of RabbitMQ 3.10, which goes on counting in a header that a
// client sends back: retry libraries rely on it.
class DeathHistory {
 public:
  static DeathHistory after(const protocol::BasicProperties& properties, const Death& death);

  // All headers of the message with x-death, x-first-death-* and x-last-death-*; entries of a
  // table. The last are of RabbitMQ 3.13.
  std::string_view headers() const { return headers_; }
  // Views into headers().
  std::vector<std::string_view> cc_keys() const;
  // The message would go round without anybody having rejected it: RabbitMQ drops it.
  // As in RabbitMQ 4, entries that a client has published do not count.
  bool is_cycle(std::string_view queue) const;
  std::uint8_t own_deaths() const { return own_deaths_; }

 private:
  std::string headers_;
  std::uint8_t own_deaths_ = 0;
};

// The queues for which DeathHistory::is_cycle() holds, as views into `headers`.
std::vector<std::string_view> cycle_queues(protocol::FieldTable headers, std::uint8_t own_deaths);

// A shovel or a federation link passes Message::own_deaths() on. All entries of x-death count,
// apart from as many of the oldest as this header says.
inline constexpr std::string_view kRepublishedDeathsHeader = "x-leveret-republished-deaths";
// For a delivery to a link. Returns the message itself if it needs no such header.
queue::MessageRef with_republished_deaths(const queue::MessageRef& message);
// For a publish by a link.
std::uint8_t own_deaths_from_link(protocol::FieldTable headers);

std::string_view reason_name(queue::DeadLetterReason reason);

}  // namespace leveret::server
