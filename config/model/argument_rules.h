#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "config/model/arguments.h"
#include "protocol/field_table.h"

// One rule for each argument of queue.declare; arguments.h is the way in.
namespace leveret::config {

inline constexpr std::string_view kDeadLetterExchange = "x-dead-letter-exchange";
inline constexpr std::string_view kQueueType = "x-queue-type";
inline constexpr std::string_view kMessageDeduplication = "x-message-deduplication";

// What follows the colon of "invalid arg 'K' for queue 'Q' in vhost 'V': "; empty when the value is
// right. Written as Erlang prints terms, because that is what clients have seen so far.
using Complaint = std::string;

struct ArgumentRule {
  // The queue types that know the argument; the others refuse it.
  enum Types : std::uint8_t {
    kClassicOnly = 1,
    kQuorumOnly = 2,
    kNoStreams = 3,
    kStreamOnly = 4,
    kAllTypes = 7
  };

  std::string_view name;
  Types types;
  // Gets all arguments of the declaration, too, and stores what it read.
  Complaint (*check)(const protocol::FieldValue& value, protocol::FieldTable arguments,
                     QueueSettings* out);
  // Earlier releases accepted any value and ignored it, so existing queues and configuration files
  // may have an invalid one.
  bool was_ignored = false;
  // The Types on which earlier releases refused the argument, and did not compare it.
  std::uint8_t was_refused_by = 0;
};

// In the order in which RabbitMQ checks and compares, so that of several errors the same is told.
std::span<const ArgumentRule> queue_argument_rules();
// Null: no queue type knows the argument.
const ArgumentRule* find_queue_argument_rule(std::string_view name);
bool knows(const ArgumentRule& rule, QueueType type);
bool was_refused(const ArgumentRule& rule, QueueType type);

// "message" in double quotes, escaped.
Complaint quoted(const std::string& message);
Complaint unacceptable_type(const protocol::FieldValue& value);
// Integers of any width. Timestamps are none here, although they read as such.
Complaint read_integer(const protocol::FieldValue& value, std::int64_t* out);
Complaint read_non_negative(const protocol::FieldValue& value, std::int64_t* out);

}  // namespace leveret::config
