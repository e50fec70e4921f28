#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

#include "queue/removal/departures.h"

namespace leveret::queue {

// The dying messages of one queue that wait for the Budget, in the order of their deaths.
//
// A dead letter is written again for its new queues. If the journal cannot take that record, it
// takes no later one of the loop either, and all consumers stop. So a queue asks before it lets a
// message die, and holds the message while there is no room. Nothing is stored about that: after a
// restart the message is ready again. An offloaded message also waits here until it has been read.
class HeldDeaths {
 public:
  struct Death {
    MessageSeq seq;
    DeadLetterReason reason;
    bool in_page = false;  // It has expired in a page on the disk, and still counts as ready.
  };
  struct Waiting {
    std::uint64_t memory() const { return body_bytes + count * kMessageOverhead; }

    std::deque<Death, CountedAllocator<Death, EntryCount>> deaths;
    Room room = Room::kSoon;     // the Budget's last answer
    std::uint64_t last_seq = 0;  // of the queue at that time
    std::uint64_t settled = 0;   // deaths that a client's rejection or return has caused
    bool pauses_queue = false;
    bool awaits_page = false;  // The first is offloaded. release() must follow its read.
    // These two leave out the messages in pages.
    std::uint64_t count = 0;
    std::uint64_t body_bytes = 0;
    MonotonicMs retry_at = 0;
  };

  HeldDeaths(QueueParts& parts, Departures& departures) : parts_(parts), departures_(departures) {}

  // As Departures::dead_letter(), but the message waits while there is no room.
  void discard(const Entry& entry, DeadLetterReason reason, Effects* effects);
  // The same for an offloaded message in the state kDying.
  void discard_offloaded(MessageSeq seq, DeadLetterReason reason, Effects* effects);
  // The disk has lost such a message.
  void note_lost(std::uint64_t body_size) {
    --waiting_->count;
    waiting_->body_bytes -= body_size;
  }
  // Whether anything needs a message that dies for this reason.
  bool needs_message(DeadLetterReason reason) const {
    return parts_.settings.dead_letter_exchange || departures_.keeps(discard_reason_of(reason));
  }
  void expire_in_page(MessageSeq seq, Effects* effects);
  // Lets them leave while there is room. REQUIRES: waiting().
  void release(MonotonicMs now, Effects* effects);
  // For a deletion: those that only wait for their turn leave at once. The others stay unacked.
  void flush(Effects* effects);

  // Null unless some wait. The queue's next on_timer() must then be followed by pump().
  const Waiting* waiting() const { return waiting_.get(); }
  bool pauses_queue() const { return waiting_ && waiting_->pauses_queue; }
  void review_pause();
  // x-expires waits for these.
  bool has_due_letters() const;
  // While this is true, dead letters wait as on a full disk. Returns whether it has changed.
  bool set_awaits_target(bool awaits) { return std::exchange(awaits_target_, awaits) != awaits; }

 private:
  Room claim_room(const Message& message, DeadLetterReason reason);
  // The queue's owner then calls on_timer() when there is room.
  bool only_awaits_disk() const;
  // Returns false if the message may die now.
  bool hold_death(const Message& message, Death death);
  // Returns false if there is still no room.
  bool release_death(Death death, bool asks, Effects* effects);

  QueueParts& parts_;
  Departures& departures_;
  std::unique_ptr<Waiting> waiting_;
  bool awaits_target_ = false;
};

}  // namespace leveret::queue
