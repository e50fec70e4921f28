#pragma once

#include <vector>

#include "server/runtime/loop/loop.h"

namespace leveret::server {

// Delays the confirm of a duplicate until its original is durable. The publisher forgets a message
// once it is confirmed, so that confirm has to hold for the original.
//
// Nobody records where an original is. It may still be on its way from any loop to any other. So
// every loop first waits until its publishes have arrived, and then the journal is awaited.
//
// Home loop: the one given. Lifetime: a member of that loop's HomeQueues.
class DuplicateConfirms {
 public:
  explicit DuplicateConfirms(Loop& loop) : loop_(loop) {}

  // As TurnJournal::send_when_durable(), but it also waits for every message that any loop has
  // routed so far.
  void send_after_originals(const PublishedMail& mail);

 private:
  // One round runs at a time, because it costs a message between each pair of loops.
  void begin_round();
  void end_round();

  Loop& loop_;
  std::vector<PublishedMail> in_round_;
  std::vector<PublishedMail> for_next_round_;
};

}  // namespace leveret::server
