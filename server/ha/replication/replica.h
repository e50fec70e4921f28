#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/replication/applier.h"
#include "server/ha/replication/checkpoint_file.h"
#include "server/ha/replication/entry_log.h"
#include "server/ha/replication/snapshot_source.h"
#include "server/ha/replication/staging.h"

namespace leveret::replication {

// A data directory that follows a log. It consists of the data files as of a checkpoint, and of the
// entries since then. Only committed entries are applied. So the files are always those of a broker
// that was killed at some moment, and a broker can start from them.
//
// An entry passes these indexes from right to left:
//
// checkpoint_index_ <= applied().log_id.index <= dispatched_index_ <= apply_target_ <= durable
//
// The last one is log().durable(). After a start, apply_target_ is 0 until apply_up_to() is called.
//
// Only the replica's thread uses this class.
class Replica {
 public:
  struct Events {
    std::function<void()> applied;  // entries were applied, or a check has ended
    // Reports a corrupt file that was found while another machine was fetching it.
    std::function<void(const std::string& name)> damaged;
  };

  // Receives the encoded answer, or nothing if the request cannot be answered.
  using Reply = std::function<void(std::optional<std::string>)>;

  // Blocks, and throws ReplicaError. `env` must outlive it.
  Replica(const Environment& env, Events events);

  // False until the directory has founded a cluster or installed its first snapshot.
  bool exists() const { return applied_.cluster_id != 0; }
  EntryLog& log() { return log_; }
  const EntryLog& log() const { return log_; }
  const Checkpoint& applied() const { return applied_; }
  // True if the files are exactly those of applied(), with no part of a later entry.
  bool is_consistent() const { return applied_.log_id.index >= consistent_from(); }
  // A random number that changes with each start and with each installed snapshot.
  std::uint64_t incarnation() const { return incarnation_; }
  // True if no more entries should be accepted: too many wait to be synced or applied, or the disk
  // has no room for them.
  bool is_congested() const;
  // True while the replica is applying entries again that an earlier process has committed.
  bool is_replaying() const {
    return applied_.log_id.index < std::min(maybe_applied_index_, apply_target_) &&
           (applying_since_ || paused_);
  }
  // The free disk space as last measured, or UINT64_MAX if it is unknown.
  std::uint64_t free_bytes() const { return free_bytes_; }
  // Updates free_bytes() on a worker.
  void measure_free_space();
  // While this is on, the replica waits for disk space instead of failing when there is none.
  void set_guards_space(bool guards);
  // True if the replica guards its space, and has too little to accept or apply entries.
  bool is_full() const {
    return guards_space_ &&
           (awaited_free_bytes_ > 0 || free_bytes_ < env_.sizes.follower_reserve());
  }
  bool is_busy() const { return applying_since_ || saving_; }
  // How long the apply worker has been running its current job.
  MonotonicMs busy_for() const {
    return applying_since_ ? env_.clock.now_ms() - *applying_since_ : 0;
  }

  // Applies deferred entries, and starts a checkpoint when one is due. Must be called at least
  // every second.
  void tick();

  // Says how the files differ from what the log has written, or is empty if no difference is known.
  // The value survives restarts, until a snapshot is installed. No files are served while it is
  // set.
  const std::string& difference() const { return difference_; }
  void note_difference(const std::string& what);
  // Compares the files with the manifest as soon as they are consistent. done() can then read
  // difference().
  void check_files(std::function<void()> done);
  // Declares the current files correct, because no other node can supply better ones.
  void accept_files();
  // Marks the files as incomplete until a snapshot is installed. Returns true once that mark is
  // durable: jobs on the apply worker may then delete and replace files. The log stays valid.
  // REQUIRES: the replica is paused.
  bool give_up_files();
  bool is_incomplete() const { return difference_ == kIncompleteFiles; }
  // Runs job() on the apply worker between two entries, and then done() on the replica's thread.
  void inspect(std::function<void(const Applier&)> job, std::function<void()> done);

  // REQUIRES: the entries up to `index` are committed, and durable in this log.
  void apply_up_to(std::uint64_t index);
  // Like apply_up_to(), but a few entries may wait for tick() or apply_deferred(). They then share
  // one job of the apply worker.
  void apply_soon(std::uint64_t index);
  void apply_deferred();
  // Asks compaction to keep the entries after this index for other machines, within Sizes::kept.
  void retain_log_after(std::uint64_t index) { retain_after_ = index; }
  // done() runs when everything up to the apply target has been applied, and a checkpoint records
  // that.
  void apply_and_checkpoint(std::function<void()> done);
  // Answers a request for a listing or a block. REQUIRES: SnapshotSource::is_request(message).
  void serve(std::string_view message, Reply reply);

  // Runs job() on a worker, and then done(). job() must call begin_replica(). REQUIRES: !exists().
  void begin_with(std::function<void()> job, std::function<void()> done);
  // A paused replica applies nothing. It must be paused while a snapshot is fetched.
  void set_paused(bool paused);
  // Replaces the files with the snapshot. The log is kept if it contains the snapshot's entry.
  // REQUIRES: the replica is paused, and the staging is complete.
  void install(const Staging& staging, const Listing& snapshot, std::function<void()> done);

 private:
  Replica(const Environment& env, Events events, const StoredCheckpoint& stored);

  // The index that must be applied before the files are consistent. They can contain parts of later
  // entries for two reasons: a snapshot was read while its source kept writing, which
  // Checkpoint::consistent_from records, or an earlier process had applied more than the
  // checkpoint.
  std::uint64_t consistent_from() const;
  void begin_at(const Checkpoint& checkpoint);
  void set_difference(const std::string& what);
  void run_check();
  void answer(std::string_view message, Reply reply);
  bool wants_checkpoint(bool idle) const;
  // Starts the next job, if the apply worker is free. It runs after every change of state.
  void proceed();
  void apply_some();
  void save_checkpoint();
  void compact_log();

  const Environment& env_;
  const Events events_;
  Checkpoint applied_;
  EntryLog log_;
  std::uint64_t incarnation_;
  // Only the apply worker uses these three.
  std::optional<Applier> applier_;
  std::uint64_t served_consistent_from_ = 0;  // consistent_from() at the current request
  SnapshotSource source_;

  // The end of the log at the start. An earlier process may have applied any entry up to here, so
  // the files are not consistent before this index has been applied again. It is 0 after a
  // snapshot.
  std::uint64_t maybe_applied_index_;
  // The last entry that may be applied. It is committed, and durable in this log.
  std::uint64_t apply_target_ = 0;
  // The last entry that has been handed to the apply worker.
  std::uint64_t dispatched_index_;
  // The last entry that the stored checkpoint covers. A start replays the log from here.
  std::uint64_t checkpoint_index_;
  MonotonicMs saved_at_;
  // Other machines need the entries after this index. It has no fixed order with the others.
  std::uint64_t retain_after_ = UINT64_MAX;
  std::optional<MonotonicMs> applying_since_;
  std::uint64_t free_bytes_;
  std::uint64_t measured_index_;  // free_bytes_ accounts for the log up to this entry
  bool guards_space_ = false;
  std::uint64_t awaited_free_bytes_ = 0;  // if not 0, the next batch waits for that much space
  bool measuring_ = false;
  bool saving_ = false;
  bool must_save_ = false;
  bool paused_ = false;
  std::string difference_;
  bool wants_check_ = true;
  bool accepts_files_ = false;
  std::vector<std::function<void()>> check_waiters_;
  std::vector<std::function<void()>> checkpoint_waiters_;
  std::function<void()> install_;  // an installation that waits until the workers are idle
};

// The following functions are for a directory that no running replica uses. They block, and throw
// ReplicaError.

// True for the directory of a node or a standby, even if its first snapshot is incomplete.
bool is_replica(Disk& disk);
// Makes the current files the first state of a replica.
void begin_replica(Disk& disk, const Checkpoint& checkpoint);
struct AppliedLog {
  Checkpoint reached;
  bool had_lost_entries = false;  // damage had removed entries that were durable
  // A sentence that says how the files differ from what the log has written. Empty if they do not.
  std::string difference = {};
};
// Applies every entry of the log, committed or not, and makes the result durable.
AppliedLog apply_entire_log(Disk& disk);
// How the files differ from what the log has written. Changes nothing.
std::vector<Difference> compare_with_log(Disk& disk);
// Turns the directory into that of a single broker. REQUIRES: apply_entire_log() has run.
void end_replica(Disk& disk);

}  // namespace leveret::replication
