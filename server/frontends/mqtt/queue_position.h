#pragma once

#include <cstdint>

#include "protocol/field_table.h"
#include "queue/entry.h"
#include "server/frontends/mqtt/delivery.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

// A point between two messages of a session's queue, at which Outbound inserts other messages.
struct QueuePosition {
  // These two read and write fields of a note in the ledger. This format is stored.
  static QueuePosition read(protocol::FieldTable note, const Loop& loop) {
    QueuePosition position{MessageSeq(static_cast<std::uint64_t>(note.integer_or("after", 0)))};
    if (const auto wall_ms = note.get("time").integer())
      position.time = *wall_ms - loop.wall_ms() + loop.clock().now_ms();
    return position;
  }
  void write(protocol::FieldTableBuilder& note, const Loop& loop) const {
    note.int64("after", static_cast<std::int64_t>(after.value));
    if (time != queue::kNever) note.int64("time", time - loop.clock().now_ms() + loop.wall_ms());
  }

  bool precedes(const Delivery& delivery) const {
    // Each conversion between the two clocks rounds.
    constexpr MonotonicMs kToleranceMs = 10;
    return delivery.seq > after || delivery.published_at - kToleranceMs > time;
  }

  MessageSeq after = {};
  // After a crash, a queue uses the seqs of its lost transient messages again. The time tells the
  // new messages from earlier ones. It is not needed if `after` is a stored message.
  MonotonicMs time = queue::kNever;
};

}  // namespace leveret::server::mqtt
