#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/base/ids.h"
#include "queue/effects.h"
#include "queue/message/message.h"
#include "queue/store/queue_store.h"
#include "server/runtime/loop/mail.h"

namespace leveret::exchange {
class DeduplicationClaims;
}  // namespace leveret::exchange

namespace leveret::server {

class Loop;
class QueueHost;

struct JointPublish {
  ChannelAddress from;
  std::uint64_t publish_seq = 0;  // 0: nobody waits for the outcome
  queue::MessageRef message;
  // Decided when all queues have answered. If they have accepted the message and one of them stores
  // it, its record also holds the keys; see stored_keys.h. May be null.
  std::shared_ptr<exchange::DeduplicationClaims> claims = {};
  bool waits_for_room = false;  // in a full queue; see WaitingQueues
};

// Publishes a stored message to queues of several loops so that a crash leaves it in all of
// them or in none: every loop tells the places it gave the message, then the publisher's writes the
// one record. The outcome comes as one PublishedMail, with the returned bytes: the memory that the
// publish takes until then.
std::uint64_t publish_jointly(Loop& loop, const JointPublish& publish,
                              const std::vector<QueueId>& queues);

// What the queues of a dead letter or a delayed message have done with it.
struct LetterOutcome {
  // Notes the result of a publish to that queue.
  void note(const QueueHost& host, bool accepted);
  void operator|=(const LetterOutcome& other) {
    offered |= other.offered;
    if (other.backlog_in) backlog_in = other.backlog_in;
    refused |= other.refused;
    cycle |= other.cycle;
  }

  bool offered = false;               // to any queue
  bool refused = false;               // by a full queue that has not passed it on
  bool cycle = false;                 // JointLetter::takes has left a queue out
  std::optional<QueueId> backlog_in;  // see LoopBudget::has_target_backlog()
};

enum class WhenFull : std::uint8_t {
  kRefuse,
  kEnter,  // The queues had room a moment ago.
  kWait,   // See WaitingQueues.
};

struct JointLetter {
  queue::MessageRef message;
  // Whether the queue is to have it; called on the queue's loop.
  std::function<bool(const QueueHost&)> takes;
  // What died, and where: a kDeadLetter of a queue of the loop that is given.
  queue::store::QueueStore::Key source = 0;
  queue::Effect dead;
  std::function<void()> moved;    // its record is in what this loop writes next
  std::function<void()> durable;  // that is on stable storage; never called if it fails
  // For one that its queue keeps: called before the record, with whether any queue has taken it;
  // returns its settlement, or nothing if there is none.
  std::function<std::optional<queue::Effect>(bool taken)> settle_kept;
  WhenFull when_full = WhenFull::kRefuse;
  // Called before the record, with whether any queue has taken the letter. Returns true if the
  // record must not settle `dead`, because the DiscardKeeper will. May be empty.
  std::function<bool(const LetterOutcome&, bool taken)> answered;
  // As in JointPublish.
  std::shared_ptr<exchange::DeduplicationClaims> claims;
};

// Publishes a dead letter in that way: the record that brings it into its queues takes it out of
// the one it died in. A crash leaves it in that one, or in all the others.
void dead_letter_jointly(Loop& loop, const JointLetter& letter, const std::vector<QueueId>& queues);

}  // namespace leveret::server
