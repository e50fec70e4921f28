#pragma once

#include <cstdint>
#include <deque>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/effects.h"

// A dead letter is written again for its new queues. If the journal cannot take that record, it
// takes no later one of the loop either, and all consumers stop. So a queue asks before it lets a
// message die, and holds the message while the disk is full. Nothing is stored about that: after a
// restart the message is ready again.
namespace leveret::queue {

// Used by the thread of the queues that ask it.
class DeadLetterSpace {
 public:
  virtual ~DeadLetterSpace() = default;
  // Returns false if a dead letter of this size must not be written now.
  virtual bool reserve(std::uint64_t bytes) = 0;
  virtual bool is_memory_short() const = 0;
};

// The messages of one queue that wait for disk space, in the order of their deaths.
struct HeldDeaths {
  // Held messages are kept as unacked ones of this consumer, which the store need not write again.
  static constexpr ConsumerId kHolder{UINT64_MAX};

  struct Death {
    MessageSeq seq;
    DeadLetterReason reason;
    bool in_page = false;  // It has expired in a page on the disk, and still counts as ready.
  };

  std::deque<Death> deaths;
  // These two leave out the messages in pages.
  std::uint64_t count = 0;
  std::uint64_t body_bytes = 0;
  MonotonicMs retry_at = 0;
};

}  // namespace leveret::queue
