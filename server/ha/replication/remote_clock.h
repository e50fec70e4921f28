#pragma once

#include <cstdint>
#include <optional>

#include "server/ha/replication/environment.h"

// The clocks of other machines. All values are milliseconds.

namespace leveret::replication {

// Clocks that differ by no more than this count as equal.
inline constexpr std::int64_t kClockToleranceMs = 2000;

// Follows a wall clock by the readings in its machine's messages. Used by one thread.
class RemoteClock {
 public:
  // A reading of 0 is ignored: an earlier release sends none.
  void note(std::uint64_t reading_ms, MonotonicMs now);
  // What that clock shows now. Empty before the first reading.
  std::optional<std::int64_t> at(MonotonicMs now) const {
    return offset_ ? std::optional(now + *offset_) : std::nullopt;
  }

 private:
  std::optional<std::int64_t> offset_;  // from this machine's monotonic clock
  std::uint64_t last_reading_ms_ = 0;
  // The readings in a row that were behind `offset_`.
  int late_count_ = 0;
  MonotonicMs late_since_ = 0;
  std::int64_t late_offset_ = 0;  // the greatest
};

// Stores how far this machine's clock is ahead of the one that has written the times in its data.
// A broker that starts on the directory alone, after a promotion or a recovery, then does not take
// the difference for downtime. Only the replica's thread uses it.
class ClockLead {
 public:
  // These two block. read() returns 0 if nothing is stored.
  static std::int64_t read(Disk& disk);
  static void forget(Disk& disk);

  // Blocks.
  explicit ClockLead(const Environment& env) : env_(env), stored_ms_(read(env.disk)) {}

  std::int64_t stored_ms() const { return stored_ms_; }
  // A clock that is behind counts as 0, because it expires nothing.
  void note(std::int64_t lead_ms);

 private:
  const Environment& env_;
  std::int64_t stored_ms_;
};

}  // namespace leveret::replication
