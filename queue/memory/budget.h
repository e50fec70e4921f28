#pragma once

#include <cstdint>

#include "queue/effects.h"
#include "queue/message/message.h"

namespace leveret::queue {

// Whether a message may leave its queue for another one now.
enum class Room : std::uint8_t {
  kYes,
  kSoon,    // Other messages are being written. The queue's owner resumes it afterwards.
  kNoDisk,  // Somebody must free disk space.
};

// What a queue asks before it takes memory or disk space for work of its own. This class allows
// everything, and server/core/queues/memory/loop_budget.h has the real limits.
//
// Used by the thread of the queues that ask it.
class Budget {
 public:
  virtual ~Budget() = default;
  static Budget& unlimited() {
    static Budget budget;
    return budget;
  }

  // A successful claim lasts until its record is durable.
  virtual Room claim_dead_letter(const Message& /*message*/, DeadLetterReason /*reason*/) {
    return Room::kYes;
  }
  // For writing a stored message to the journal again. `frees_file`: an old file can go afterwards.
  virtual bool claim_rewrite(const Message& /*message*/, bool /*frees_file*/) { return true; }
  // For a message that will be kept as a discarded one.
  virtual Room claim_discard(const Message& /*message*/) { return Room::kYes; }
  virtual bool may_store_return() { return true; }
  // False while another node could not read that record.
  virtual bool may_store_return_in_page() { return true; }
  // The same for a page of kept dead letters.
  virtual bool may_store_dead_letters_in_page() { return true; }
  // For messages that nobody waits for yet.
  virtual bool may_read_ahead(std::uint64_t /*bytes*/) const { return true; }
};

}  // namespace leveret::queue
