#pragma once

#include <functional>
#include <vector>

#include "server/core/queues/publish/under_way.h"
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
  // Runs `then` when every message that any loop has routed so far is accepted or refused, and its
  // record is in the journal or in this loop's next write. That may be at once.
  void after_originals(std::function<void()> then);
  // Joint publishes of this loop that hold deduplication claims, until their records are made.
  // Storing a key takes a second exchange of mail, which a round would not cover otherwise.
  UnderWay& claiming() { return claiming_; }

 private:
  // One round runs at a time, because it costs a message between each pair of loops.
  void begin_round();
  void end_round();

  Loop& loop_;
  UnderWay claiming_;
  std::vector<std::function<void()>> in_round_;
  std::vector<std::function<void()>> for_next_round_;
};

}  // namespace leveret::server
