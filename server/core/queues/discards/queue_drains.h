#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <utility>

#include "queue/effects.h"
#include "queue/removal/purge.h"
#include "server/core/queues/discards/discarded_message.h"

namespace leveret::server {

class DiscardKeeper;
class Loop;
class QueueHost;

// Purges and deletions whose messages are kept. Each takes messages from its queue only as fast as
// the DiscardKeeper can move them. Meanwhile the queue accepts messages, and delivers none. A crash
// leaves the remaining messages in the queue.
//
// Home loop: the one given.
class QueueDrains {
 public:
  using Then = std::function<void(std::uint64_t ready_messages)>;

  QueueDrains(Loop& loop, DiscardKeeper& keeper) : loop_(loop), keeper_(keeper) {}

  // False during an alarm, for example.
  bool can_keep(const QueueHost& host) const;
  // kPurged takes the messages that are ready now. kQueueDeleted also takes the unacked ones, and
  // most of those that arrive meanwhile. then() runs when all are durable in their new queue.
  // Returns false, and does nothing, unless can_keep().
  bool start(QueueHost& host, queue::DiscardReason reason, const std::string& user, Then then);
  // For a queue that is removed now. Takes what is in memory, and counts the rest as not kept.
  void take_rest(QueueHost& host, const std::string& user);
  // For a message whose queue was removed after the message had been routed.
  void add_late(const QueueId& queue, const queue::MessageRef& message);
  // As QueueHost::execute(). The user is named in the purged or deleted messages.
  void execute_for(const std::string& user, QueueHost& host, queue::Effects& effects);
  // Empty outside execute_for().
  const std::string& user() const { return user_; }

  // DiscardKeeper documents these two functions.
  void proceed();
  bool is_due() const;

 private:
  struct Drain {
    QueueId queue;
    queue::Purge purge;
    std::string user;
    Then then;
    int rounds_left = 0;  // for the messages that arrive during a deletion
    // Later drains of the same queue. They wait, so that each counts and labels its own messages.
    std::list<Drain> successors = {};
    MonotonicMs gives_up_at = queue::kNever;  // on pages that cannot be read
  };

  // Returns true if the drain is complete.
  bool advance(Drain& drain, QueueHost& host);
  void skip_pages(QueueHost& host, queue::Purge* purge, std::uint64_t spared_bytes);
  void skip_unreadable(Drain& drain, QueueHost& host);
  void finish(const Drain& drain, QueueHost* host);

  Loop& loop_;
  DiscardKeeper& keeper_;
  std::list<Drain> drains_;
  std::map<QueueId, std::pair<std::string, DiscardLabel>> removed_;  // lately, with their vhosts
  std::string user_;
  bool has_work_ = false;  // False: each drain waits for a page.
};

}  // namespace leveret::server
