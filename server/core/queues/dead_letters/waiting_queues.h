#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/message/message.h"
#include "queue/removal/discard.h"
#include "server/core/durability/waiting_queue_names.h"

namespace leveret::server {

class Loop;
class QueueHost;
struct QueueIdentity;

// Messages that wait for room in a full queue, their target. Their delay has ended, or a link has
// published them.
//
// A target gets a waiting queue on its own loop when it first needs one. That queue takes the
// target's place in the record of the message, so the other queues of a fan-out are not affected.
// It is paged, recovered and replicated like any queue. Its messages move to the target as dead
// letters do, with one record, but unchanged.
//
// They count toward the length limits of an operator policy. While a target is at such a cap, all
// loops refuse new delayed messages for it.
//
// Home loop: the one given.
class WaitingQueues {
 public:
  // Asks the control loop for a waiting queue. The answer is a call of attach().
  using Create = std::function<void(const QueueIdentity& target)>;

  explicit WaitingQueues(Loop& loop) : loop_(loop) {}

  // Before the loop runs. Without this there are no waiting queues.
  void create_with(Create create) { create_ = std::move(create); }
  // `waiting` is empty if the queue could not be created.
  void attach(const QueueId& target, std::optional<QueueId> waiting);
  // The queue is being removed.
  void forget(const QueueId& queue);
  // Empty if that is no waiting queue. The target may be deleted.
  std::optional<QueueId> target_of(const QueueId& waiting) const;
  // Whether that is a waiting queue, and its target is meant to drop such messages.
  bool target_intends(const QueueId& waiting, const queue::Discard& what) const;

  // Whether a message that went directly into this queue would overtake others.
  bool holds_any_for(const QueueId& target) const {
    return occupied_.contains(target) || deferred_targets_.contains(target);
  }
  // Starts to create the waiting queues that the message needs. Returns false if it has to wait for
  // that, or behind a message that does. The caller must then call defer().
  bool prepare(const std::vector<QueueId>& targets, const queue::Message& message);
  void defer(const std::vector<QueueId>& targets, std::function<void()> again);
  // As QueueHost::publish_unwritten(), into the target or its waiting queue. If no waiting queue
  // could be created, the message exceeds the target's limit.
  bool publish_unwritten(QueueHost& target, const queue::MessageRef& message);

  // The queues of the vhost, on any loop, that are at an operator's cap. Null: there are none.
  const std::set<QueueId>* capped_in(const std::string& vhost) const {
    const auto at = capped_.find(vhost);
    return at == capped_.end() ? nullptr : &at->second;
  }

  // Moves messages into the targets that have room. Call it after the deliveries of an iteration.
  void admit() {
    if (is_due_ || !occupied_.empty()) admit_all();
  }
  // Whether admit() needs another iteration even if nothing else happens.
  bool is_due() const { return is_due_; }

 private:
  struct Line {
    std::optional<QueueId> waiting;
    bool is_requested = false;
    MonotonicMs request_at = 0;  // after a failure, no request is made before this time
    bool is_moving = false;      // the last batch is not durable yet
    bool is_capped = false;
    // The body size of the first message, so that it may be paged out while it waits; 0: unknown.
    std::uint64_t first_bytes = 0;
  };

  // Null if the target has no waiting queue.
  QueueHost* find(const QueueId& target) const;
  // Tells the target how many messages wait for it. Returns false if there are none.
  bool announce(QueueHost& target);
  void set_capped(const QueueHost& target, bool is_capped);
  void admit_all();
  void admit_batch(Line& line, QueueHost& waiting, QueueHost& target);
  // Returns the memory of the moved message, or 0 if none can move now.
  std::uint64_t admit_first(Line& line, QueueHost& waiting, QueueHost& target);

  Loop& loop_;
  Create create_;
  std::map<QueueId, Line> lines_;       // by target
  std::map<QueueId, QueueId> targets_;  // by waiting queue
  std::set<QueueId> occupied_;          // targets for which messages wait
  std::set<QueueId> expendable_;        // waiting queues whose deleted target intended that loss
  std::map<std::string, std::set<QueueId>> capped_;  // by vhost
  std::vector<std::function<void()>> deferred_;
  std::set<QueueId> deferred_targets_;
  bool has_answer_ = false;  // since the deferred messages were last tried
  bool is_due_ = false;
};

}  // namespace leveret::server
