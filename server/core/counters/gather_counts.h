#pragma once

#include <cstdint>

namespace leveret::server {

// The scatter-gather figures of one event loop or of the broker, since the start. Every started
// gather is open, completed, timed out, truncated or abandoned.
struct GatherCounts {
  std::uint64_t open = 0;
  std::uint64_t memory_bytes = 0;  // always that of the whole broker
  std::uint64_t started = 0;
  std::uint64_t completed = 0;
  std::uint64_t timed_out = 0;
  std::uint64_t truncated = 0;  // answered early because of a size limit
  std::uint64_t abandoned = 0;  // ended early because the requester was gone
  std::uint64_t refused = 0;    // requests that came while a limit was reached
  std::uint64_t late_replies = 0;
  std::uint64_t dropped_answers = 0;

  void operator+=(const GatherCounts& other) {
    open += other.open;
    memory_bytes = other.memory_bytes;
    started += other.started;
    completed += other.completed;
    timed_out += other.timed_out;
    truncated += other.truncated;
    abandoned += other.abandoned;
    refused += other.refused;
    late_replies += other.late_replies;
    dropped_answers += other.dropped_answers;
  }
};

}  // namespace leveret::server
