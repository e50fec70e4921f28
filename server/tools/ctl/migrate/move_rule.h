#pragma once

#include <cstdint>

// The decisions that keep a migration from harming applications that still use the old broker.
namespace leveret::ctl::migration {

struct QueueSituation {
  bool has_old_consumer = false;
  // A consumer that has just left the old broker may be restarting, and a client may poll again.
  bool was_read_recently = false;
  bool has_new_consumer = false;
  bool is_named = false;           // by --move
  bool clients_have_left = false;  // the old broker has had none for the quiet period
  // Its messages wait for their TTL, and are then dead-lettered to another queue.
  bool delays_messages = false;
  bool has_shorter_new_ttl = false;
};

enum class MoveDecision : std::uint8_t {
  kMove,
  kAwaitOldConsumers,
  kAwaitOldReaders,
  kAwaitNewConsumer,
  // A broker does not tell a client how long a message has waited. So the messages stay until they
  // are due, and then move with the queue that they enter.
  kAwaitDueTime,
  kAvoidShorterTtl,
};

// Not for streams: copying a stream takes nothing away from its readers.
MoveDecision decide_move(const QueueSituation& queue);

// How many connections the migration may have under a limit of which applications use `used`.
// It takes half of the free ones, or the two that it needs, but never the last one while
// applications remain.
std::int64_t connection_share(std::int64_t limit, std::int64_t used, bool clients_have_left);

}  // namespace leveret::ctl::migration
