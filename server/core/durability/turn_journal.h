#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "queue/store/queue_store.h"
#include "server/core/counters/histogram.h"
#include "server/core/durability/commit_point.h"
#include "server/core/durability/solo_sync.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// The part of a loop that writes the records of each turn to the journal, has them synced, and
// answers publishers when they are durable. No mail leaves for another loop before them.
//
// Home loop: the one given.
class TurnJournal {
 public:
  TurnJournal(Loop& loop, CommitPoint& commit_point,
              std::unique_ptr<queue::store::QueueStore> store);

  queue::store::QueueStore& store() const { return *store_; }
  CommitPoint& commit_point() const { return commit_point_; }

  // Writes what was collected, if anything was; a client may be told of it then. False: it could
  // not be written, and what relies on it must wait.
  bool write();
  // The last write found no space, or failed. Any thread.
  bool is_stuck() const { return stuck_; }
  // Runs after the next write that succeeds.
  void when_written(Task then);
  // Sends the mail when all that was said to the store so far is durable; `accepted` becomes false
  // if it never will be.
  void send_when_durable(PublishedMail mail);
  bool has_pending_confirms() const { return !confirms_.empty() || !confirms_of_turn_.empty(); }
  // As QueueStore::when_durable(), for a commit whose client waits like that of a confirm.
  void when_commit_is_durable(std::function<void(bool)> then) {
    ++commits_of_turn_;
    store_->when_durable(std::move(then));
  }
  // How many such mails and commits this turn has brought.
  std::size_t confirms_of_turn() const { return confirms_of_turn_.size() + commits_of_turn_; }
  // From the first of a turn's calls of send_when_durable() to the sending, for each of them.
  const TimeHistogram& confirm_times() const { return confirm_times_; }
  // The store has failed: nothing is confirmed any more.
  void fail();
  // Any thread. Wakes the loop if it waits for the journal.
  void wake_if_waiting();

 private:
  struct WrittenTurn {
    CommitPoint::Position position;
    std::int64_t began_us;
    std::size_t confirms;
  };

  bool waits() const { return !confirms_.empty() || store_->waits(); }
  // The steps of a turn.
  void confirm();
  void write_and_sync();
  void close();
  bool is_busy();
  // Has the journal synced if somebody waits for that. False: a later turn does it, because sockets
  // are ready whose publishes are to share the sync, or another thread is syncing and wakes this
  // loop.
  bool request_sync(bool quiet);
  // Syncs on this thread, after clients were written to. False: another thread is syncing.
  bool sync_here();
  // Answers what has waited for the journal and is durable.
  void run_durable();
  SoloSync::Clock::time_point precise_now() const;

  Loop& loop_;
  CommitPoint& commit_point_;
  const std::unique_ptr<queue::store::QueueStore> store_;
  std::vector<PublishedMail> confirms_of_turn_;
  std::size_t commits_of_turn_ = 0;
  std::int64_t first_confirm_us_ = 0;  // of this turn
  std::deque<std::pair<CommitPoint::Position, PublishedMail>> confirms_;
  std::deque<WrittenTurn> written_turns_;
  TimeHistogram confirm_times_;
  CommitPoint::Position durable_seen_ = 0;  // by run_durable()
  std::vector<Task> after_write_;
  std::atomic<bool> waits_for_journal_{false};
  std::atomic<bool> stuck_{false};
  bool needs_sync_ = false;    // somebody waits for written records, and no sync is requested yet
  bool quiet_turn_ = false;    // see SoloSync::note_turn()
  bool sync_put_off_ = false;  // in this turn
  SoloSync solo_sync_;
};

inline TurnJournal& journal_of(const Loop& loop) {
  return loop.part<TurnJournal>();
}
inline queue::store::QueueStore& store_of(const Loop& loop) {
  return journal_of(loop).store();
}
inline queue::store::DiskBudget& disk_budget_of(const Loop& loop) {
  return journal_of(loop).commit_point().store().budget();
}
// Some loop finds no space for its journal: what that loop has to say to others waits.
inline bool store_is_full(const Loop& loop) {
  return journal_of(loop).commit_point().full();
}

}  // namespace leveret::server
