#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <set>
#include <string>

#include "protocol/base/mutex.h"
#include "queue/store/store.h"
#include "server/core/durability/async_sync.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// The one place that says how much of the journal may be told to clients, and whether the journal
// can be written at all. Shared by all loops; any thread.
class CommitPoint {
 public:
  using Position = queue::store::JournalPosition;

  // Who syncs the journal, and who hears of trouble. Called on any thread.
  struct Calls {
    // Something was written; true: a confirm waits for its sync.
    std::function<void(bool waited_for)> written;
    // Syncs on the calling thread. False: another thread is syncing, and nothing was done.
    // Null: a sync waits for other machines, which no loop may do.
    std::function<bool()> sync_here;
    // full() may have changed.
    std::function<void()> space_changed;
    // Once, after the loops were told.
    std::function<void(const std::string& what)> failed;
    // Not null: confirms wait for these syncs, so written() is never asked for one. The disk must
    // make the writes to all files durable in their order.
    AsyncSync::Start start_sync = nullptr;
    // Such a sync has finished.
    std::function<void(std::chrono::microseconds took)> synced = nullptr;
  };

  // Gives each loop its TurnJournal. `syncs_for_confirms`: false confirms what is merely written.
  CommitPoint(Loops& loops, queue::store::Store& store, bool syncs_for_confirms, Calls calls);
  ~CommitPoint() { stop(); }
  // Ignores syncs that finish from now on. The loops must have ended.
  void stop();

  queue::store::Store& store() const { return store_; }
  bool syncs_for_confirms() const { return syncs_for_confirms_; }
  void written(bool waited_for) const;
  bool may_sync_here() const { return calls_.sync_here != nullptr; }
  bool sync_here() const { return calls_.sync_here(); }

  // What is below this position may be confirmed.
  Position confirmed() const;
  // How far the finished syncs of Calls::start_sync reach.
  Position synced_asynchronously() const { return async_durable_.load(std::memory_order_seq_cst); }
  // confirmed() has moved.
  void wake_waiting();
  // What is written from now on is not confirmed before the result is released. For moments only,
  // since every publisher waits.
  Position hold_confirms();
  void release_confirms(Position held);

  // A caller that finds no space says so, and again when it does. Publishers are blocked as long as
  // anybody finds none.
  void note_full(bool full);
  bool full() const { return store_.budget().is_full(); }

  // The disk has failed: nothing is confirmed any more, and publishers that wait are refused.
  void fail(const std::string& what);
  bool failed() const { return failed_.load(std::memory_order_acquire); }

 private:
  static constexpr auto kNotHeld = std::numeric_limits<Position>::max();

  bool start_async_sync(std::function<void()> done);
  void finish_async_sync();

  Loops& loops_;
  queue::store::Store& store_;
  const bool syncs_for_confirms_;
  const Calls calls_;
  std::shared_ptr<AsyncSync> async_sync_;
  // These two describe the running sync. AsyncSync orders all access to them.
  Position async_target_ = 0;
  std::int64_t async_began_us_ = 0;
  std::atomic<Position> async_durable_{0};
  std::atomic<bool> failed_{false};
  Mutex held_mutex_;
  std::multiset<Position> held_ LV_GUARDED_BY(held_mutex_);
  std::atomic<Position> held_from_{kNotHeld};  // the least of held_
};

}  // namespace leveret::server
