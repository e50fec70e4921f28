#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/metadata/metadata_database.h"
#include "server/core/control/requests.h"
#include "server/core/control/vhost.h"
#include "server/core/events/lifecycle_events.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {

// What one turn of the control loop changes, on its way to the database and then to the loops: one
// transaction and one set of route snapshots. Nobody but the control loop sees a change before it
// is stored. What cannot be stored is taken back, and refused with 541.
//
// Home loop: control.
class Turn {
 public:
  using Refused = std::function<void(const protocol::AmqpError&)>;

  // Switches record() and record_undo() on or off for a scope.
  class Recording {
   public:
    Recording(Turn& turn, bool on) : turn_(turn), before_(std::exchange(turn.recording_, on)) {}
    Recording(const Recording&) = delete;
    Recording& operator=(const Recording&) = delete;
    ~Recording() { turn_.recording_ = before_; }

   private:
    Turn& turn_;
    const bool before_;
  };

  // Names the user who causes the events of a scope.
  class Acting {
   public:
    Acting(Turn& turn, const std::string& user)
        : turn_(turn), before_(std::exchange(turn.actor_, user)) {}
    Acting(const Acting&) = delete;
    Acting& operator=(const Acting&) = delete;
    ~Acting() { turn_.actor_ = std::move(before_); }

   private:
    Turn& turn_;
    std::string before_;
  };

  Turn(Loop& loop, Vhosts& vhosts, config::MetadataDatabase& database)
      : loop_(loop), vhosts_(vhosts), database_(database) {}

  // What an operation changes.

  bool is_recording() const { return recording_; }
  void record(config::Change change);
  // Also while recording is off.
  void record_always(config::Change change);
  std::size_t change_count() const { return open_.changes.size(); }
  // Runs if this turn cannot be stored, the last first.
  void record_undo(std::function<void()> undo);
  void record_undo(const Vhost& vhost, std::function<void(Vhost&)> undo);
  // For an undo: runs once everything is as it was before.
  void after_roll_back(std::function<void()> then);
  // The loops get the vhost's routes anew, or forget it.
  void changed(Vhost& vhost);
  void removed(const std::string& vhost);
  // The queue gets these settings, behind the routes that its dead letters may need.
  void change_settings(const QueueId& queue, config::QueueSettings settings);
  // Names a new durable queue in the store.
  std::uint64_t take_store_id();

  // Lifecycle events. None is wanted at start or during a rollback.

  bool wants_events() const {
    return started_ && recording_ && lifecycle_events(loop_).are_wanted();
  }
  const std::string& actor() const { return actor_; }
  // Returns a function that continues an operation later, for the same user.
  std::function<void()> with_actor(std::function<void()> step);
  // Subscribers get the event once this turn's changes are stored, and never if they are refused.
  void emit(LifecycleEvent event);
  // As emit(), for a change that a rollback does not undo.
  void emit_final(LifecycleEvent event);

  // How an operation ends.

  // done() runs on the loop that is the last to install this turn's routes; or else refused() runs
  // here.
  void wait(Task done, Refused refused);
  // As wait(), with done() back on the control loop.
  void wait_here(const std::function<void()>& done, Refused refused);
  // Answers an operation that began when change_count() was `changes_before`. If it needed no
  // storing but built on something that was refused, it runs again().
  void wait(std::size_t changes_before, const Reply<ErrorResult>& reply,
            const std::function<void()>& again);
  // As wait(), whatever becomes of the changes.
  void when_installed(const Task& then);
  // As wait(), for a request that may have changed nothing. It waits only for the changes that are
  // not yet stored and installed. If there are none, done() runs at once, on the control loop.
  void wait_for_pending(Task done, Refused refused);
  // The same with a reply. It runs again() if those changes are refused.
  void wait_for_pending(const Reply<ErrorResult>& reply, const std::function<void()>& again);

  // Sends this turn's changes on their way.
  void finish();
  // Ends the start: stores on this thread what was recorded. Throws config::DatabaseError.
  void commit_start();
  bool started() const { return started_; }

 private:
  struct Batch {
    struct Waiting {
      Task done;
      Refused refused;
    };

    struct PendingEvent {
      LifecycleEvent event;
      bool is_final = false;
    };

    std::vector<config::Change> changes;
    std::vector<PendingEvent> events;
    std::vector<std::function<void()>> undo;
    std::vector<std::pair<std::string, exchange::RouteSnapshotRef>> routes;  // null: removed
    std::vector<std::pair<QueueId, config::QueueSettings>> settings;
    std::vector<Waiting> waiting;
    bool has_changes = false;  // false: it only has `waiting`
  };

  bool has_open_changes() const;
  void distribute(Batch turn);
  void on_stored(std::uint64_t epoch, const std::optional<std::string>& error);
  void roll_back(const std::string& why);

  Loop& loop_;
  Vhosts& vhosts_;
  config::MetadataDatabase& database_;
  Batch open_;
  std::deque<Batch> storing_;  // submitted to the database, oldest first
  std::uint64_t epoch_ = 0;    // counts roll-backs; answers for turns of before are stale
  std::vector<std::function<void()>> after_roll_back_;
  std::string actor_;
  std::set<std::string> changed_vhosts_;
  // The number of stored batches with changes that some loop has yet to install.
  std::atomic<std::size_t> installing_{0};
  bool recording_ = true;
  bool started_ = false;
};

}  // namespace leveret::server
