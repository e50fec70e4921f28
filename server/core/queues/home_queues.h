#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "server/core/queues/dead_letter.h"
#include "server/core/queues/duplicate_confirms.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// Sees what happens in the queues of a loop, just before it does. The simulator keeps its books by
// it.
class QueueWatcher {
 public:
  virtual ~QueueWatcher() = default;
  virtual void offered(QueueHost& host, const queue::Message& message) = 0;
  virtual void carries_out(QueueHost& host, const queue::Effect& effect) = 0;
};

// The part of a loop that owns the queues which live there, takes their mail and has them deliver.
//
// Home loop: the one given, which needs TurnJournal, LoopRoutes and Paging, too.
class HomeQueues {
 public:
  // The queue has lost its last consumer and is auto-delete, or (true) was unused for its
  // x-expires.
  using OnIdle = std::function<void(const QueueIdentity&, bool expired)>;

  HomeQueues(Loop& loop, OnIdle on_idle, QueueWatcher* watcher = nullptr);

  // Null: the queue is gone. REQUIRES: it is one of this loop.
  QueueHost* find(const QueueId& id) const {
    loop_.assert_home();
    QueueHost* host = id.index < queues_.size() ? queues_[id.index].get() : nullptr;
    return host != nullptr && host->id().generation == id.generation ? host : nullptr;
  }
  // A stored queue gets its messages back.
  void add(const QueueIdentity& identity, const config::QueueSettings& settings);
  void remove(const QueueId& id);
  // Calls visit(QueueHost&) for each.
  template <typename Visit>
  void for_each(Visit visit) const {
    loop_.assert_home();
    for (const auto& host : queues_) {
      if (host) visit(*host);
    }
  }
  // Of all queues that have ever lived here, as far as they have reported.
  TotalsByType& totals() { return totals_; }
  DeadLetters& dead_letters() { return dead_letters_; }
  DuplicateConfirms& duplicate_confirms() { return duplicate_confirms_; }

  // For the leader of a cluster, before the loop runs. `until` is the time after which another node
  // may lead. Another thread extends it, and it outlives the loop.
  void set_lease(const std::atomic<MonotonicMs>& until);
  // While this is true, no queue hands a message to a client. The messages stay in their queues.
  bool lease_expired() const { return lease_expired_; }
  // Updates lease_expired(). The process may be paused at any point of a loop iteration, so this is
  // called before each batch of work. It may be called in the middle of a queue's command.
  void check_lease() {
    if (lease_until_ != nullptr && !lease_expired_ && !has_lease()) hold_for_lease();
  }

  // For the hosts.

  // The queue has ready messages and consumers with credit: it delivers before the turn ends.
  void mark_dirty(QueueHost& host) {
    if (host.set_dirty()) dirty_.push_back(host.id());
  }
  // A stream's filter has spent so many units of rule work. After much of that, the queues that
  // have not delivered yet wait for the next turn.
  void note_filter_work(std::uint64_t units) { filter_work_ += units; }
  void report_idle(const QueueIdentity& queue, bool expired) const { on_idle_(queue, expired); }
  QueueWatcher* watcher() const { return watcher_; }
  // Effect lists not in use; see EffectsLease.
  std::vector<std::unique_ptr<queue::Effects>>& idle_effects() { return idle_effects_; }

 private:
  bool may_deliver() const;
  void deliver();
  bool has_lease() const;
  void hold_for_lease();
  void await_lease();

  Loop& loop_;
  const OnIdle on_idle_;
  QueueWatcher* const watcher_;
  DeadLetters dead_letters_;
  DuplicateConfirms duplicate_confirms_{loop_};
  const std::atomic<MonotonicMs>* lease_until_ = nullptr;  // null: there is no cluster
  bool lease_expired_ = false;
  TotalsByType totals_;
  std::vector<std::unique_ptr<queue::Effects>> idle_effects_;
  std::vector<QueueId> dirty_;
  std::vector<QueueId> delivering_;
  std::uint64_t filter_work_ = 0;                   // in this turn
  std::vector<std::unique_ptr<QueueHost>> queues_;  // by QueueId::index
};

inline HomeQueues& queues_of(const Loop& loop) {
  return loop.part<HomeQueues>();
}

// Runs command(QueueHost&) on the queue's loop unless the queue is gone; at once if that is `from`.
template <typename Command>
void tell_queue(Loop& from, const QueueId& id, Command command) {
  const auto task = [id, command](Loop& home) {
    if (QueueHost* host = queues_of(home).find(id)) command(*host);
  };
  if (id.loop == from.index()) return task(from);
  from.send(id.loop, Task(task));
}

}  // namespace leveret::server
