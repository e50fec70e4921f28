#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "server/tools/ctl/migrate/move_rule.h"
#include "server/tools/ctl/migrate/queue_facts.h"

namespace leveret::ctl::migration {

// What the QueueWatch knows about one queue of the old broker.
struct Job {
  using Time = std::chrono::steady_clock::time_point;

  // Takes a newer row of the old broker. True: a client has polled the queue since the last one.
  bool update(QueueFacts row, Time now);
  // `since`: the old broker has been watched without a gap from then on.
  bool was_read_recently(Time since, std::chrono::seconds quiet_period) const;
  // The old queue's arguments and policy. The copy stands in if RabbitMQ does not show the policy.
  const QueueFacts& settings() const { return facts.shows_policy() || !copy ? facts : *copy; }
  // A TTL or a length limit could drop messages in the time that it takes to start a shovel.
  bool is_perishable() const;
  bool has_new_consumer() const { return copy && copy->figure("consumers") > 0; }
  // Why it does not move, as a sentence. Empty: the migration does not wait for it.
  std::string describe_wait() const;

  QueueFacts facts;
  std::optional<QueueFacts> copy;  // in Leveret
  bool is_named = false;           // by --move
  bool refused = false;            // Leveret cannot have the queue
  bool has_delivery_limit_check = false;

  // The last measurement.
  Time measured_at;
  std::int64_t ready = 0;      // of a stream: the offsets that are left
  std::int64_t consumers = 0;  // on the old broker, without the shovel
  std::string obstacle;        // why it cannot be measured
  MoveDecision decision = MoveDecision::kAwaitNewConsumer;

  // Its readers.
  bool had_consumer = false;  // on either broker; a delay queue has none
  Time consumed_at, polled_at;
  std::int64_t polls = 0;  // the basic.get requests that are known, including the migration's
  // Whether the first message has the property `expiration`. Empty: unknown.
  std::optional<bool> head_expires;

  // Its shovel.
  Time started_at, progressed_at, retry_at;
  std::int64_t forwarded = 0;
  std::int64_t goal = 0;    // `forwarded` or `next_offset` when the backlog at its start has moved
  Time moved_until;         // all messages from before this time have moved
  bool lacks_room = false;  // Leveret's queue is full, and no consumer is expected

  // Of a stream.
  std::int64_t end_offset = 0, next_offset = 0;
  Time read_end_at;
};

}  // namespace leveret::ctl::migration
