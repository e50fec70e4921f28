#pragma once

#include <cstdint>
#include <functional>

#include "queue/paging/offloading.h"
#include "queue/queue_counts.h"
#include "queue/queue_parts.h"

namespace leveret::queue {

// Moves a queue's messages out of memory and out of old journal files, when its owner asks for it.
// No message becomes ready, is delivered or leaves the queue here.
class QueueStorage {
 public:
  QueueStorage(QueueParts& parts, const HeldDeaths& held) : parts_(parts), held_(held) {}

  // For a new message that joins the ready list.
  void note_waiting(const Message& message) {
    header_bytes_ = (7 * header_bytes_ + message.body_frame_at() + message.trailer().size()) / 8;
  }
  // Takes about so many bytes of ready messages out of memory, those that are due last first. The
  // first to be due stay. Returns how many it took, which may be none. `sizes`: smaller ones than
  // the queue's own leave less in memory, at the price of more and smaller pages.
  std::uint64_t page_out(std::uint64_t bytes, const PageSizes& sizes, Effects* effects);
  std::uint64_t page_out(std::uint64_t bytes, Effects* effects) {
    return page_out(bytes, parts_.paged.sizes(), effects);
  }
  // As page_out(), for unacked messages and dead letters that wait; see Offloading.
  std::uint64_t offload(std::uint64_t bytes, const PageSizes& sizes, Effects* effects);
  // One step in turning returned offloaded messages into pages of the ready list, which need no
  // record for each message. It writes up to about `bytes`, and has the next pages read.
  // False: there are no such messages, or later ones are unacked.
  bool list_returned(std::uint64_t bytes, Effects* effects);
  std::uint64_t returned_count() const {
    const OffloadedMessages* offloaded = parts_.paged.offloaded();
    return offloaded == nullptr ? 0 : offloaded->totals(Offloaded::State::kReady).count;
  }
  // Whether offload() may find ready messages that page_out() cannot take.
  bool has_stuck_returns() const;
  void page_failed(PageNumber number, Effects* effects);
  // Bytes of memory that ready messages take, roughly.
  std::uint64_t bytes_in_memory() const;
  // The same for unacked messages and dead letters.
  std::uint64_t unsettled_bytes_in_memory() const {
    return parts_.unacked.body_bytes() + parts_.dead.body_bytes_in_memory() +
           (parts_.unacked.size() + parts_.dead.by_seq().size()) *
               (kMessageOverhead + header_bytes_);
  }
  std::uint64_t offloaded_count() const {
    return parts_.paged.offloaded() ? parts_.paged.offloaded()->size() : 0;
  }
  // Some messages still count as unacked, because their settlements wait for a page.
  bool has_pending_settlements() const {
    return parts_.paged.offloaded() != nullptr &&
           parts_.paged.offloaded()->first_settling() != kEverything;
  }
  bool has_pending_amendments() const {
    return parts_.paged.offloaded() != nullptr &&
           parts_.paged.offloaded()->has_pending_amendments();
  }
  // What page_out() had to leave in memory when it last found too little; 0 if it found enough.
  std::uint64_t unpageable_bytes() const { return unpageable_bytes_; }
  // As bytes_in_memory(), if all pages were read.
  std::uint64_t backlog_bytes() const {
    return parts_.ready.body_bytes() + parts_.ready.size() * (kMessageOverhead + header_bytes_);
  }

  // Bytes of messages that need journal files up to this one.
  std::uint64_t bytes_in_journal(std::uint32_t up_to);
  // Those messages get another place: by kAppend again (`rewrite`), or by pages.
  void leave_journal(std::uint32_t up_to, bool rewrite, Effects* effects);
  // Of kept dead letters, roughly: they leave a journal file only for another one.
  std::uint64_t bytes_bound_to_journal();

  // The messages that the store does not keep, for a handover to another process.
  // Takes time in proportion to the messages in memory.
  TransientCounts count_transient();
  // Passes those messages to visit() as the store would keep them, roughly oldest first, until it
  // returns false. Blocks while `reader` reads pages, and skips what it cannot read.
  void visit_transient(PageReader& reader, const std::function<bool(const Entry&)>& visit);

 private:
  // The highest seq of the level that may come back to the ready list, or is offloaded.
  MessageSeq last_unlisted(std::size_t level) const;

  QueueParts& parts_;
  const HeldDeaths& held_;
  std::uint64_t header_bytes_ = 0;  // moving average over the messages that had to wait
  std::uint64_t unpageable_bytes_ = 0;
};

}  // namespace leveret::queue
