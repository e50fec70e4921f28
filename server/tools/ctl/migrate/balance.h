#pragma once

#include <cstdint>
#include <optional>

namespace leveret::ctl::migration {

// The counters of a queue in Leveret. They include messages that clients have published there.
struct QueueReading {
  std::int64_t store_id = 0;  // changes if the queue is declared again; 0: a restart empties it
  std::int64_t epoch = 0;     // changes when the counters start again
  std::int64_t consumed = 0;  // acknowledged, rejected or dead-lettered
  std::int64_t dropped = 0;   // by a TTL or a length limit
  std::int64_t purged = 0;
  std::int64_t held = 0;
  bool has_stricter_limits = false;  // than on the old broker, so that a drop is a loss
};

// What has become of the messages that were moved out of one queue. It counts messages, and does
// not identify them: those that leave Leveret's queue are taken to be the moved ones first.
// Always: moved == queued + consumed + dropped + missing.
struct Balance {
  // A shovel is about to start. `backlog`: the ready messages of the old queue.
  void begin_shovel(std::int64_t backlog);
  // `queue`: empty if Leveret lacks it. `forwarded`: the count of its shovel, if it has one.
  // REQUIRES: the shovel was read before the queue.
  void observe(const std::optional<QueueReading>& queue, std::optional<std::int64_t> forwarded);
  // Accounts for the messages that an interrupted shovel took without counting them. `left`: the
  // old queue's messages. `absence_is_loss`: only its delivery limit can explain an absent message.
  // REQUIRES: no shovel exists, the old broker has no client, and observe() has just been called.
  void reconcile(std::int64_t left, bool absence_is_loss);

  std::int64_t moved = 0;
  std::int64_t queued = 0, consumed = 0, dropped = 0, missing = 0;

  std::int64_t next_offset = 0;  // of an old stream: the first that has not been copied
  std::int64_t expected = 0;     // `moved` after the known backlog has arrived
  std::int64_t last_forwarded = 0;
  // At most this many have left the queue unseen before a restart. Arrivals that the shovel has yet
  // to count can hide their absence, so it may show only in a later reading.
  std::int64_t before_restart = 0;
  QueueReading seen;  // the part of each counter that is accounted for
  // A shovel has lost a connection since the last reconcile(), which can cause duplicates.
  bool was_interrupted = false;
  bool had_readers = false;   // on either broker, since the move began
  bool had_consumer = false;  // Job::had_consumer, for later runs
};

}  // namespace leveret::ctl::migration
