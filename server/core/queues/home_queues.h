#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "server/core/queues/dead_letters/dead_letter.h"
#include "server/core/queues/dead_letters/waiting_queues.h"
#include "server/core/queues/memory/loop_budget.h"
#include "server/core/queues/memory/page_reads.h"
#include "server/core/queues/memory/read_errors.h"
#include "server/core/queues/publish/duplicate_confirms.h"
#include "server/core/queues/publish/under_way.h"
#include "server/core/queues/queue_host.h"
#include "server/core/queues/vhost_bytes.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

class DiscardKeeper;
class LossRegister;
struct DiscardBudget;

// Observes each publish and each effect in the queues of a loop, just before it happens. The
// simulator uses this to track what must survive a crash.
class QueueWatcher {
 public:
  virtual ~QueueWatcher() = default;
  virtual void offered(QueueHost& host, const queue::Message& message) = 0;
  virtual void carries_out(QueueHost& host, const queue::Effect& effect) = 0;
};

// Owns the queues of one loop, handles their mail, and schedules their deliveries.
//
// Home loop: the one given, which needs TurnJournal, LoopRoutes and Paging, too.
class HomeQueues {
 public:
  // Called when a queue should be deleted. `expired` is true if it was unused for its x-expires,
  // and false if it is auto-delete and has lost its last consumer.
  using OnIdle = std::function<void(const QueueIdentity&, bool expired)>;

  HomeQueues(Loop& loop, OnIdle on_idle, QueueWatcher* watcher = nullptr);
  ~HomeQueues();

  // Returns null if the queue has been deleted. REQUIRES: id.loop is this loop.
  QueueHost* find(const QueueId& id) const {
    loop_.assert_home();
    QueueHost* host = id.index < queues_.size() ? queues_[id.index].get() : nullptr;
    return host != nullptr && host->id().generation == id.generation ? host : nullptr;
  }
  // Creates the host. A durable queue gets the messages that the store has recovered for it.
  void add(const QueueIdentity& identity, const config::QueueSettings& settings);
  void remove(const QueueId& id);
  // Calls visit(QueueHost&) for each queue.
  template <typename Visit>
  void for_each(Visit visit) const {
    loop_.assert_home();
    for (const auto& host : queues_) {
      if (host) visit(*host);
    }
  }
  // The same for at most `count` queues from *position, which starts at 0. Returns false at the
  // end.
  template <typename Visit>
  bool for_some(std::size_t* position, std::size_t count, Visit visit) const {
    loop_.assert_home();
    for (; count > 0 && *position < queues_.size(); ++*position) {
      if (!queues_[*position]) continue;
      visit(*queues_[*position]);
      --count;
    }
    return *position < queues_.size();
  }
  // The sums of what QueueHost::report() has collected on this loop, deleted queues included.
  TotalsByType& totals() { return totals_; }
  LoopBudget& budget() { return budget_; }
  PageReads& page_reads() { return page_reads_; }
  ReadErrors& read_errors() { return read_errors_; }
  DeadLetters& dead_letters() { return dead_letters_; }
  WaitingQueues& waiting_queues() { return waiting_queues_; }
  VhostBytes& vhost_bytes() { return vhost_bytes_; }
  DuplicateConfirms& duplicate_confirms() { return duplicate_confirms_; }
  // The commits of this loop that have chosen their queues, but have not sent the messages yet.
  UnderWay& reserving_commits() { return reserving_commits_; }

  // Before the loop runs. The register must outlive the loop's last iteration.
  void set_loss_register(LossRegister& losses) { losses_ = &losses; }
  // Counts a message whose queue was deleted after it was routed.
  void discard_for_deleted_queue(const QueueId& id, const queue::MessageRef& message);
  // Applies discarded.max_bytes. The budget must outlive the loop's last iteration.
  void keep_discards(std::uint64_t max_bytes, DiscardBudget& budget);
  // Null if keeping has never been on.
  DiscardKeeper* keeper() const { return keeper_.get(); }
  // Null in simulations.
  LossRegister* loss_register() const { return losses_; }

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
  // From now on, no queue delivers a message or runs its timer. REQUIRES: the loops are stopping.
  void freeze() {
    is_frozen_ = true;
    hold_for_lease();
  }
  bool is_frozen() const { return is_frozen_; }
  // The stop keeps the transient messages of stored queues; see transient_handover.h.
  void note_handover() { hands_over_ = true; }

  // For the hosts.

  // Schedules a QueueHost::pump() before the end of this loop iteration.
  void mark_dirty(QueueHost& host) {
    if (host.set_dirty()) dirty_.push_back(host.id());
  }
  // Counts the rule work of a stream's filter. Above a limit, the remaining dirty queues wait for
  // the next loop iteration.
  void note_filter_work(std::uint64_t units) { filter_work_ += units; }
  queue::FieldReader& field_reader() { return *field_reader_; }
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
  LoopBudget budget_{loop_};
  PageReads page_reads_{loop_};
  ReadErrors read_errors_{loop_};
  DeadLetters dead_letters_;
  WaitingQueues waiting_queues_{loop_};
  VhostBytes vhost_bytes_{loop_};
  DuplicateConfirms duplicate_confirms_{loop_};
  UnderWay reserving_commits_;
  const std::atomic<MonotonicMs>* lease_until_ = nullptr;  // null: there is no cluster
  bool lease_expired_ = false;
  bool is_frozen_ = false;
  bool hands_over_ = false;
  TotalsByType totals_;
  LossRegister* losses_ = nullptr;
  DiscardTally of_deleted_queues_;
  std::unique_ptr<DiscardKeeper> keeper_;
  std::vector<std::unique_ptr<queue::Effects>> idle_effects_;
  const std::unique_ptr<queue::FieldReader> field_reader_;
  std::vector<QueueId> dirty_;
  std::vector<QueueId> delivering_;
  std::uint64_t filter_work_ = 0;                   // in this loop iteration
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
