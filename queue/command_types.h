#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/base/ids.h"
#include "queue/entry.h"
#include "queue/message/message.h"
#include "queue/paging/page.h"

// The arguments and results of MessageQueue's commands.
namespace leveret::queue {

// kDuplicate: the queue has a message with its deduplication value, so it does not take another.
enum class PublishResult : std::uint8_t { kAccepted, kRejected, kDuplicate };

// Room in a queue with a length limit.
struct Reservation {
  std::uint64_t count = 0;
  std::uint64_t body_bytes = 0;
};

// The unacked messages that a commit removes from a queue.
struct Removal {
  Reservation all;
  Reservation of_consumers;  // Their consumers will take ready messages in their place.
};

// What a length limit grants to one commit.
struct CommitRoom {
  Reservation reserved;
  Reservation replacing;  // the part of its messages that takes the place of removed ones
};

// The result of a basic.get.
struct Got {
  MessageSeq seq;
  MessageRef message;
  bool redelivered = false;
  std::uint32_t delivery_count = 0;
  std::uint64_t ready_left = 0;
  bool appended = false;
  bool withheld = false;  // its header does not fit frame_max: it stays first in the queue
  std::uint16_t plain_returns = 0;
  MonotonicMs published_at = 0;
};

// Where the next QueueView::look() continues.
struct Cursor {
  std::size_t levels_done = 0;
  MessageSeq after;
  std::optional<MessageSeq> last;  // of the first look; only a page may show later ones
};

// Without entries and page it is the end.
struct Look {
  std::vector<Entry> entries;
  // The next messages are those of this stored page behind `after`: read it, and ask
  // still_ready().
  const Page* page = nullptr;
  MessageSeq after;
};

// An unacked message or a kept dead letter.
struct HeldEntry {
  Entry entry;
  bool is_dead = false;  // It waits to be dead-lettered. Otherwise a client has it unacked.
};

}  // namespace leveret::queue
