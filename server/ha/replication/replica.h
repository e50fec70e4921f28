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

// A data directory that follows a log: the files at some checkpoint, and the entries since. Only
// entries that will never be taken back are applied, so the files are always those of a broker that
// was killed at some moment, and a broker can start from them.
class Replica {
 public:
  struct Events {
    std::function<void()> applied;
    std::function<void(const std::string& name)> damaged;  // a file that somebody has asked for
  };

  // Gets the encoded answer, or nothing if there is none.
  using Reply = std::function<void(std::optional<std::string>)>;

  // Blocks, and throws ReplicaError. `env` must outlive it.
  Replica(const Environment& env, Events events);

  // False: the directory has never had an image.
  bool exists() const { return applied_.cluster_id != 0; }
  EntryLog& log() { return log_; }
  const EntryLog& log() const { return log_; }
  const Checkpoint& applied() const { return applied_; }
  bool is_consistent() const { return applied_.log_id.index >= consistent_from(); }
  // Changes with each start and each image.
  std::uint64_t incarnation() const { return incarnation_; }
  // Entries wait for the log's disk, or for the files, in such number that more had better not
  // come.
  bool is_congested() const;
  // It is still applying entries that an earlier process has committed.
  bool is_replaying() const {
    return applied_.log_id.index < std::min(maybe_applied_index_, apply_target_) &&
           (applying_since_ || paused_);
  }
  // As last measured; UINT64_MAX: unknown.
  std::uint64_t free_bytes() const { return free_bytes_; }
  // Measures it again, on a worker.
  void measure_free_space();
  bool is_busy() const { return applying_since_ || saving_; }
  // How long the files have been busy with the same entries.
  MonotonicMs busy_for() const {
    return applying_since_ ? env_.clock.now_ms() - *applying_since_ : 0;
  }

  // Now and then.
  void tick();

  // Why the files are not what the log has made them; empty: no such thing is known. It lasts, also
  // over a restart, until an image is installed. No files are served meanwhile.
  const std::string& difference() const { return difference_; }
  void note_difference(const std::string& what);
  // Compares the files with the manifest as soon as they are whole. done() can ask difference().
  void check_files(std::function<void()> done);
  // Takes the files as they are to be correct, because no other node has them.
  void accept_files();
  // Runs job() on the apply worker, between two entries, and done() at home.
  void inspect(std::function<void(const Applier&)> job, std::function<void()> done);

  // REQUIRES: they are durable, and final.
  void apply_up_to(std::uint64_t index);
  // Others may still want the entries behind this one.
  void retain_log_after(std::uint64_t index) { retain_after_ = index; }
  // done() runs when all that may be applied is, and a checkpoint says so.
  void apply_and_checkpoint(std::function<void()> done);
  // REQUIRES: SnapshotSource::is_request().
  void serve(std::string_view message, Reply reply);

  // REQUIRES: !exists(). job() calls begin_replica(), on a worker.
  void begin_with(std::function<void()> job, std::function<void()> done);
  // Nothing is applied while an image is fetched.
  void set_paused(bool paused);
  // REQUIRES: paused, and the staging is complete. The log stays if it has the checkpoint's entry.
  void install(const Staging& staging, const Listing& snapshot, std::function<void()> done);

 private:
  Replica(const Environment& env, Events events, const StoredCheckpoint& stored);

  std::uint64_t consistent_from() const;
  void begin_at(const Checkpoint& checkpoint);
  void set_difference(const std::string& what);
  void run_check();
  void answer(std::string_view message, Reply reply);
  bool wants_checkpoint(bool idle) const;
  void proceed();
  void apply_some();
  void save_checkpoint();
  void compact_log();

  const Environment& env_;
  const Events events_;
  Checkpoint applied_;
  EntryLog log_;
  std::uint64_t incarnation_;
  // These three are the apply worker's.
  std::optional<Applier> applier_;
  std::uint64_t served_consistent_from_ = 0;
  SnapshotSource source_;

  std::uint64_t maybe_applied_index_;  // by an earlier process
  std::uint64_t apply_target_ = 0;
  std::uint64_t dispatched_index_;  // to the applier
  std::uint64_t checkpoint_index_;  // the index of the checkpoint on the disk
  MonotonicMs saved_at_;
  std::uint64_t retain_after_ = UINT64_MAX;
  std::optional<MonotonicMs> applying_since_;
  std::uint64_t free_bytes_;
  bool measuring_ = false;
  bool saving_ = false;
  bool must_save_ = false;
  bool paused_ = false;
  std::string difference_;
  bool wants_check_ = true;
  bool accepts_files_ = false;
  std::vector<std::function<void()>> check_waiters_;
  std::vector<std::function<void()>> checkpoint_waiters_;
  std::function<void()> install_;  // waits for the workers
};

// For a directory that no process follows with. All of it blocks, and throws ReplicaError.

// Also if its first image is not complete.
bool is_replica(Disk& disk);
// Makes the files as they are the first state of a replica.
void begin_replica(Disk& disk, const Checkpoint& checkpoint);
struct AppliedLog {
  Checkpoint reached;
  bool had_lost_entries = false;  // to damage
  // How the files differ from what the log has written, as a sentence; empty: they do not.
  std::string difference = {};
};
// Applies all that the log has, final or not, and makes it durable.
AppliedLog apply_entire_log(Disk& disk);
// How the files differ from what the log has written. Changes nothing.
std::vector<Difference> compare_with_log(Disk& disk);
// Leaves the directory of a single broker. REQUIRES: apply_entire_log().
void end_replica(Disk& disk);

}  // namespace leveret::replication
