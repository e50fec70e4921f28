#pragma once

#include <cstdint>
#include <deque>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/budget.h"
#include "queue/effects.h"
#include "queue/entry.h"

// A dead letter is written again for its new queues. If the journal cannot take that record, it
// takes no later one of the loop either, and all consumers stop. So a queue asks before it lets a
// message die, and holds the message while there is no room. Nothing is stored about that: after a
// restart the message is ready again.
namespace leveret::queue {

// The messages of one queue that wait for the Budget, in the order of their deaths.
struct HeldDeaths {
  // Held messages are kept as unacked ones of this consumer, which the store need not write again.
  static constexpr ConsumerId kHolder{UINT64_MAX};

  struct Death {
    MessageSeq seq;
    DeadLetterReason reason;
    bool in_page = false;  // It has expired in a page on the disk, and still counts as ready.
  };

  std::uint64_t memory() const { return body_bytes + count * kMessageOverhead; }

  std::deque<Death> deaths;
  Room room = Room::kSoon;     // the Budget's last answer
  std::uint64_t last_seq = 0;  // of the queue at that time
  std::uint64_t settled = 0;   // deaths that a client's rejection or return has caused
  bool pauses_queue = false;
  // These two leave out the messages in pages.
  std::uint64_t count = 0;
  std::uint64_t body_bytes = 0;
  MonotonicMs retry_at = 0;
};

}  // namespace leveret::queue
