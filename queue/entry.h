#pragma once

#include <cstdint>
#include <limits>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/message/message.h"

namespace leveret::queue {

inline constexpr MonotonicMs kNever = std::numeric_limits<MonotonicMs>::max();

// A mark that covers every message, those to come too; see Effect::Kind::kMark.
inline constexpr std::uint64_t kEverything = std::numeric_limits<std::uint64_t>::max();

// A message in one queue.
struct Entry {
  MessageSeq seq;
  MessageRef message;  // null: it was taken out of the middle of the list
  MonotonicMs published_at = 0;
  MonotonicMs expires_at = kNever;
  std::uint32_t delivery_count = 0;  // returns that count toward the delivery limit
  std::uint32_t page = 0;            // PageNumber that holds it, too; 0: none
  std::uint32_t journal_file = 0;    // it is in this journal file or a later one; 0: in none
  bool redelivered = false;
  bool appended = false;  // the store keeps it
  // The part of delivery_count that were no failures. It is not stored.
  std::uint16_t plain_returns = 0;
};

// What a message in a queue takes in memory beside its body, roughly.
inline constexpr std::uint64_t kMessageOverhead = 256;
inline std::uint64_t memory_of(const Message& message) {
  return message.image_size() + kMessageOverhead;
}
// What a message takes in a page beside its image, at most.
inline constexpr std::uint64_t kStoredOverhead = 64;
inline std::uint64_t stored_bytes_of(const Message& message) {
  return message.image_size() + kStoredOverhead;
}
// The size of the image without the body.
inline std::uint64_t header_bytes_of(const Message& message) {
  return message.image_size() - message.body_size();
}

}  // namespace leveret::queue
