#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "queue/store/queue_store.h"

namespace leveret::server {

class Loop;

// The state of a queue while its deletion is undecided. control/queues/queue_deletion.h lists the
// steps.
//
// The conditions of queue.delete are checked twice, and between the checks the store has already
// forgotten a durable queue. A message that arrives in those milliseconds makes an if-empty
// deletion fail, but a crash would still lose it. Such a message is therefore not confirmed before
// the decision, and new consumers wait for the decision.
//
// Home loop: that of the QueueHost which owns it.
class PendingDeletion {
 public:
  explicit PendingDeletion(Loop& loop) : loop_(loop) {}

  // Another attempt may begin before this loop learns that the previous one was refused.
  void begin_attempt(bool if_empty);
  // Returns true if no other attempt is open.
  bool end_attempt();

  // Must be called before the queue takes a message.
  void before_publish();
  void when_decided(std::function<void()> then);
  // Releases the confirms, and runs the waiting callbacks in the next loop iteration. By then a
  // deleted queue has left the loop. Nothing else may be called afterwards.
  void finish();

 private:
  Loop& loop_;
  int open_attempts_ = 0;
  bool if_empty_ = false;
  // Records from this position on are not confirmed.
  std::optional<queue::store::JournalPosition> confirms_held_from_;
  std::vector<std::function<void()>> waiting_;
};

}  // namespace leveret::server
