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
  // The page that look_at_held() needs for this message; null: it is in memory, or gone.
  const Page* page_of_held(MessageSeq seq) const;
  // Returns nothing if the message is no longer among held_seqs(), or is offloaded and not among
  // the messages of `page`.
  std::optional<HeldEntry> look_at_held(MessageSeq seq,
                                        const std::vector<LoadedMessage>& page = {}) const;
  // The sum of stored_bytes_of() the ready messages. Visits each page and each message in memory.
  std::uint64_t stored_bytes();
  // The same for the messages of held_seqs().
  std::uint64_t stored_bytes_of_held();
  // Of the ready messages; kNever: there is none. It may be too early while that one is in a page.
  MonotonicMs oldest_published_at() const;
  bool is_ready(const Entry& shown) const {
    return parts_.paged.locate(parts_.ready.level_of(*shown.message), shown.seq.value).seq ==
           shown.seq.value;
  }

 private:
  // For a level with offloaded ready messages, whose pages may overlap any others. Returns up to
  // `most` ready messages behind `after`, as long as they are in memory or among those of `page`.
  std::vector<Entry> follow(std::size_t level, MessageSeq after, std::size_t most, PageNumber page,
                            const std::vector<LoadedMessage>& messages) const;
  // Adds to the entries of a page those that lie between them but are in memory.
  void add_loose_entries(const Page& page, MessageSeq after, std::vector<Entry>* entries) const;

  QueueParts& parts_;
};

}  // namespace leveret::queue
