#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/store/disk/worker.h"
#include "server/ha/backup/snapshot.h"
#include "server/ha/replication/files.h"

namespace leveret::backup {

using replication::Disk, replication::DiskFailure, replication::DiskResult, replication::File;

// A data directory of which snapshots can be taken. Every change to the data files must go through
// this object, and a file must not be written through a handle that was opened before it was
// renamed. While there is no snapshot, a write costs two atomic additions and takes no lock.
// Any thread.
class SnapshotDisk final : public Disk {
 public:
  // Exists while a change is being made. Code that changes a data file without the functions of
  // the Disk creates one itself.
  class Changing {
   public:
    Changing(SnapshotDisk& disk, const FileChange& change);
    ~Changing() { --disk_.changes_in_progress_; }
    Changing(const Changing&) = delete;
    Changing& operator=(const Changing&) = delete;

   private:
    SnapshotDisk& disk_;
  };

  explicit SnapshotDisk(std::unique_ptr<Disk> local) : local_(std::move(local)) {}

  // The snapshot has every change that was complete before the call. It must not outlive this
  // object. The call waits for the changes in progress, and holds back new ones meanwhile.
  std::shared_ptr<Snapshot> take_snapshot();
  // The same, between two jobs of the worker that makes the changes. Blocks until then.
  std::shared_ptr<Snapshot> take_snapshot_on(queue::store::Worker& worker);

  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  DiskFailure rename(const std::string& from, const std::string& to) override;
  DiskFailure remove(const std::string& name) override;
  DiskFailure sync_directory() override { return local_->sync_directory(); }
  DiskResult<std::vector<std::string>> list() override { return local_->list(); }
  DiskResult<Space> space() override { return local_->space(); }
  bool copies_on_write() override { return local_->copies_on_write(); }
  void reclaim_space() override { local_->reclaim_space(); }

 private:
  DiskResult<std::shared_ptr<File>> open_for_snapshot(const std::string& name);
  void forget_database(const std::string& name);
  void drop(Snapshot* snapshot);

  const std::unique_ptr<Disk> local_;
  std::atomic<bool> has_snapshots_{false};
  std::atomic<std::uint32_t> changes_in_progress_{0};
  Mutex mutex_;
  std::vector<Snapshot*> snapshots_ LV_GUARDED_BY(mutex_);
  // Closing any descriptor of a database would release the POSIX lock that SQLite holds on it, so
  // these stay open.
  Mutex databases_mutex_;
  std::map<std::string, std::shared_ptr<File>> databases_ LV_GUARDED_BY(databases_mutex_);
};

}  // namespace leveret::backup
