#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "queue/command_types.h"
#include "queue/queue_parts.h"

namespace leveret::queue {

// Browses the messages of a queue, and changes nothing. The caller's Cursor holds the position.
class QueueView {
 public:
  explicit QueueView(QueueParts& parts) : parts_(parts) {}

  // Shows ready messages in the order of delivery.
  // Up to `most` entries, or one page. Moves *cursor behind them.
  Look look(Cursor* cursor, std::size_t most) const;
  std::vector<Entry> still_ready(PageNumber number, MessageSeq after,
                                 std::vector<LoadedMessage> messages) const;
  // The seqs of the unacked messages and the kept dead letters, in no order.
  std::vector<MessageSeq> held_seqs() const;
  // Returns nothing if the message is no longer among held_seqs().
  std::optional<HeldEntry> look_at_held(MessageSeq seq) const;
  // The sum of stored_bytes_of() the ready messages. Visits each page and each message in memory.
  std::uint64_t stored_bytes();
  // For a queue without priorities. It may be too early while the oldest message is in a page.
  MonotonicMs oldest_published_at() const;
  bool is_ready(const Entry& shown) const {
    return parts_.paged.locate(parts_.ready.level_of(*shown.message), shown.seq.value).seq ==
           shown.seq.value;
  }

 private:
  // Adds to the entries of a page those that lie between them but are in memory.
  void add_loose_entries(const Page& page, MessageSeq after, std::vector<Entry>* entries) const;

  QueueParts& parts_;
};

}  // namespace leveret::queue
