#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/discard_reasons.h"
#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

// The x-arguments of declares and consumes, validated as RabbitMQ does.
namespace leveret::config {

enum class Overflow : std::uint8_t { kDropHead, kRejectPublish, kRejectPublishDlx };
enum class QueueType : std::uint8_t { kClassic, kQuorum, kStream };
inline constexpr auto kQueueTypes =
    std::to_array<std::string_view>({"classic", "quorum", "stream"});
inline std::string_view name_of(QueueType type) {
  return kQueueTypes[static_cast<std::size_t>(type)];
}
// As RabbitMQ's errors have it: "rabbit_quorum_queue".
inline std::string type_module(QueueType type) {
  return "rabbit_" + std::string(name_of(type)) + "_queue";
}
enum class DeadLetterStrategy : std::uint8_t { kAtMostOnce, kAtLeastOnce };
// Of which priority a queue that overflows with kDropHead drops the oldest message.
enum class OverflowDrops : std::uint8_t { kLowestPriority, kHighestPriority };

// Ten years; RabbitMQ's bound on times to live.
inline constexpr std::int64_t kExpiryMaxMs = 315360000000;

// Which returned messages wait before they are delivered again: x-delayed-retry-type.
enum class RetryType : std::uint8_t { kDisabled, kAll, kFailed, kReturned };
// How the wait grows with the delivery count: x-delayed-retry-backoff.
enum class RetryBackoff : std::uint8_t { kLinear, kExponential };

// Messages that were published up to a time keep a longer TTL than later ones.
struct EarlierTtl {
  std::int64_t published_until_ms = 0;
  std::int64_t ttl_ms = INT64_MAX;  // INT64_MAX: they have none

  bool operator==(const EarlierTtl&) const = default;
};

// What steers a queue, from its arguments, its policy and its operator policy (see policy.h for the
// precedence). One value that a policy change replaces whole on a live queue.
struct QueueSettings {
  QueueType type = QueueType::kClassic;
  std::optional<std::int64_t> message_ttl_ms;
  // By the monotonic clock, oldest first. Each TTL is longer than the next, and than
  // message_ttl_ms.
  std::vector<EarlierTtl> earlier_ttls;
  std::optional<std::int64_t> expires_ms;
  std::optional<std::int64_t> max_length;
  std::optional<std::int64_t> max_length_bytes;
  // What an operator policy sets, even where the two above are lower. -1: nothing.
  std::int64_t operator_max_length = -1;
  std::int64_t operator_max_length_bytes = -1;
  Overflow overflow = Overflow::kDropHead;
  // An x-overflow argument set it: a policy must not replace it on a classic queue.
  bool overflow_declared = false;
  OverflowDrops overflow_drops = OverflowDrops::kLowestPriority;  // of the broker
  std::optional<std::string> dead_letter_exchange;
  std::optional<std::string> dead_letter_routing_key;
  std::optional<DeadLetterStrategy> dead_letter_strategy;  // quorum queues only
  std::optional<std::uint8_t> max_priority;
  bool single_active_consumer = false;
  std::optional<std::int64_t> delivery_limit;  // empty: none; -1 in an argument means that, too
  bool declines_delivery_limit = false;  // x-delivery-limit is negative, so no default applies
  // As in RabbitMQ 4.3, basic.nack and basic.recover do not raise the delivery count.
  bool counts_only_failures = false;
  // As in RabbitMQ 4.3, priorities are 0 to 31, and a message without one has 4. It is never set
  // together with max_priority.
  bool implicit_priorities = false;
  bool paused = false;  // the queue accepts messages and delivers none
  std::optional<std::int64_t> consumer_timeout_ms;
  // x-group-by: a field as rules name it. Messages with the same value are delivered one at a time.
  std::optional<std::string> group_by;
  // With this, groups take turns, and each may have so many unacked messages. 0: any number.
  std::optional<std::uint64_t> group_concurrency;
  std::optional<double> delivery_rate;  // Messages per second, greater than 0.
  // requeue-order. Without a policy, it is true for the quorum queues of releases before 0.4.0.
  bool has_strict_requeue_order = false;
  std::optional<RetryBackoff> retry_backoff;
  std::optional<RetryType> retry_type;
  std::optional<std::int64_t> retry_min_ms;
  std::optional<std::int64_t> retry_max_ms;
  // Messages whose x-deduplication-header one in the queue has, too, do not come in.
  bool deduplicates = false;
  // It holds the messages of an x-delayed-message exchange until they are due. No argument asks for
  // it.
  bool delays = false;
  // The expiration property of messages has no effect. No argument asks for it.
  bool ignores_expiration = false;
  // It is the broker's own queue leveret.discarded. No argument asks for it.
  bool holds_discards = false;
  DiscardReasons expected_discards;  // set by policies only
  // Of streams, for which max_length_bytes is the size of their files.
  std::optional<std::int64_t> max_age_ms;
  std::optional<std::int64_t> segment_bytes;
  std::optional<std::int64_t> key_ttl_ms;  // how long a message outlives the next one of its key
  std::string key_header;                  // empty: the routing key is the key

  // The TTL of a message that was published at that time. INT64_MAX: it has none.
  std::int64_t message_ttl_at(std::int64_t published_ms) const {
    for (const EarlierTtl& it : earlier_ttls) {
      if (published_ms <= it.published_until_ms) return it.ttl_ms;
    }
    return message_ttl_ms.value_or(INT64_MAX);
  }

  // Whether dead letters are kept until they can be delivered. As in RabbitMQ that takes overflow
  // reject-publish, too; else the strategy is at-most-once, whatever was asked for.
  bool keeps_dead_letters() const {
    return dead_letter_strategy == DeadLetterStrategy::kAtLeastOnce && dead_letter_exchange &&
           overflow == Overflow::kRejectPublish;
  }

  // Whether requeue-order applies: groups and a single active consumer always keep their order.
  bool may_reorder_returns() const {
    return type == QueueType::kQuorum && !group_by && !single_active_consumer;
  }
  bool returns_give_way() const { return may_reorder_returns() && !has_strict_requeue_order; }

  bool groups_take_turns() const { return group_by && group_concurrency; }
  // Whether a group's unacked messages can block its other ones.
  bool limits_groups() const { return group_by && group_concurrency.value_or(1) > 0; }

  // Whether a message's fate depends on its delivery count, which must then survive a restart.
  bool uses_delivery_count() const {
    return delivery_limit || retry_type.value_or(RetryType::kDisabled) != RetryType::kDisabled;
  }

  friend bool operator==(const QueueSettings&, const QueueSettings&) = default;
};

// Names an object in reply texts: queue 'q' in vhost '/'.
struct ObjectName {
  std::string_view vhost;
  std::string_view name;
};

// Checks the arguments of queue.declare and fills *out from them; *out is as it was if there is an
// error. `durable`, `exclusive` and `auto_delete` matter for the quorum type, and so does an empty
// name: it asks for a server-named queue, which RabbitMQ refuses before all else. Unknown arguments
// are ignored.
std::optional<protocol::AmqpError> parse_queue_arguments(const ObjectName& queue,
                                                         protocol::FieldTable arguments,
                                                         bool durable, bool exclusive,
                                                         bool auto_delete, QueueSettings* out);

// The same for a queue from the store, which was accepted once, perhaps by another version: what
// would be refused today is left out, and the rest takes effect. Returns the refusals' texts.
// `is_legacy`: see QueueFlags::knows_redelivery_arguments.
std::vector<std::string> restore_queue_arguments(const ObjectName& queue,
                                                 protocol::FieldTable arguments, QueueSettings* out,
                                                 bool is_legacy = false);

// The arguments of a declaration that names no type in a vhost with a default_queue_type, with that
// type, as RabbitMQ has it from 3.11 on: the default is not for queues that cannot be of that type.
// As they are if they name one, or if there is no default.
std::string with_default_type(std::string arguments, std::string_view default_type, bool durable,
                              bool exclusive, bool auto_delete);

// Checks that a redeclaration means the same queue: 406 "inequivalent arg ..." with RabbitMQ's
// texts. Unknown arguments are not compared. With `is_legacy`, neither are those that were unknown
// when the queue was declared; see QueueFlags::knows_redelivery_arguments.
std::optional<protocol::AmqpError> compare_queue_arguments(const ObjectName& queue,
                                                           protocol::FieldTable current,
                                                           protocol::FieldTable received,
                                                           bool is_legacy = false);

// The alternate-exchange argument of exchange.declare: 406 if it is not a string.
std::optional<protocol::AmqpError> parse_exchange_arguments(
    const ObjectName& exchange, protocol::FieldTable arguments,
    std::optional<std::string>* alternate_exchange);

// Compares alternate-exchange, the only exchange argument that RabbitMQ compares.
std::optional<protocol::AmqpError> compare_exchange_arguments(const ObjectName& exchange,
                                                              protocol::FieldTable current,
                                                              protocol::FieldTable received);

struct ConsumerArguments {
  std::int32_t priority = 0;
  std::optional<std::int64_t> timeout_ms;
};

// The arguments of basic.consume on a queue of that type: x-priority must be an integer (cut to 32
// bits), x-stream-offset is for streams; see stream_arguments.h.
std::optional<protocol::AmqpError> parse_consumer_arguments(const ObjectName& queue,
                                                            protocol::FieldTable arguments,
                                                            ConsumerArguments* out,
                                                            QueueType type = QueueType::kClassic);

}  // namespace leveret::config
