#include "server/ha/backup/snapshot_disk.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <sys/resource.h>
#include <thread>

namespace leveret::backup {
namespace {

class WatchedFile final : public File {
 public:
  WatchedFile(SnapshotDisk& disk, std::string name, std::unique_ptr<File> local)
      : disk_(disk), name_(std::move(name)), local_(std::move(local)) {}

  DiskFailure write_at(std::uint64_t offset, std::span<const iovec> parts) override {
    std::uint64_t bytes = 0;
    for (const iovec& part : parts) bytes += part.iov_len;
    const SnapshotDisk::Changing changing(disk_, FileChange::write(name_, offset, bytes));
    return local_->write_at(offset, parts);
  }
  DiskFailure allocate(std::uint64_t size) override {
    const SnapshotDisk::Changing changing(disk_, FileChange::growth(name_));
    return local_->allocate(size);
  }
  DiskFailure truncate(std::uint64_t size) override {
    const SnapshotDisk::Changing changing(disk_, FileChange::truncation(name_, size));
    return local_->truncate(size);
  }
  DiskResult<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    return local_->read_at(offset, into);
  }
  DiskFailure sync() override { return local_->sync(); }
  void drop_cache(std::uint64_t end) override { local_->drop_cache(end); }
  DiskResult<std::uint64_t> size() override { return local_->size(); }
  std::optional<std::uint64_t> occupied_bytes() override { return local_->occupied_bytes(); }
  std::uint64_t unwritten_from() override { return local_->unwritten_from(); }

 private:
  SnapshotDisk& disk_;
  const std::string name_;
  const std::unique_ptr<File> local_;
};

// Most descriptors must stay available for clients.
Snapshot::Limits snapshot_limits() {
  rlimit files{1024, 1024};
  static_cast<void>(::getrlimit(RLIMIT_NOFILE, &files));
  return {.saved_bytes = 32U << 20, .open_files = files.rlim_cur / 8};
}

}  // namespace

// take_snapshot() sets the flag and then reads the counter, and this does the reverse. So either
// the snapshot waits for this change, or this change sees the snapshot.
SnapshotDisk::Changing::Changing(SnapshotDisk& disk, const FileChange& change) : disk_(disk) {
  if (change.type == FileChange::Type::kWrite) {
    ++disk_.changes_in_progress_;
    if (!disk_.has_snapshots_) return;
    --disk_.changes_in_progress_;
  }
  const Lock lock(disk_.mutex_);
  for (Snapshot* snapshot : disk_.snapshots_) snapshot->before(change);
  if (change.type != FileChange::Type::kWrite) disk_.forget_database(change.name);
  if (change.new_name != nullptr) disk_.forget_database(*change.new_name);
  ++disk_.changes_in_progress_;
}

std::shared_ptr<Snapshot> SnapshotDisk::take_snapshot() {
  std::shared_ptr<Snapshot> snapshot(
      new Snapshot({std::bind_front(&SnapshotDisk::list, this),
                    std::bind_front(&SnapshotDisk::open_for_snapshot, this)},
                   snapshot_limits()),
      std::bind_front(&SnapshotDisk::drop, this));
  const Lock lock(mutex_);
  snapshots_.push_back(snapshot.get());
  has_snapshots_ = true;
  while (changes_in_progress_ > 0) std::this_thread::sleep_for(std::chrono::microseconds(50));
  return snapshot;
}

std::shared_ptr<Snapshot> SnapshotDisk::take_snapshot_on(queue::store::Worker& worker) {
  const auto taken = std::make_shared<std::promise<std::shared_ptr<Snapshot>>>();
  auto result = taken->get_future();
  worker.post([this, taken] { taken->set_value(take_snapshot()); });
  return result.get();
}

void SnapshotDisk::drop(Snapshot* snapshot) {
  // The snapshot closes its files after the lock is released.
  const std::unique_ptr<Snapshot> owned(snapshot);
  const Lock lock(mutex_);
  std::erase(snapshots_, snapshot);
  has_snapshots_ = !snapshots_.empty();
}

DiskResult<std::shared_ptr<File>> SnapshotDisk::open_for_snapshot(const std::string& name) {
  const Lock lock(databases_mutex_);
  if (const auto known = databases_.find(name); known != databases_.end()) return known->second;
  auto opened = local_->open(name, OpenMode::kRead);
  if (!opened) return opened.error();
  std::shared_ptr<File> file = std::move(*opened);
  if (name.ends_with(".db")) databases_[name] = file;
  return file;
}

void SnapshotDisk::forget_database(const std::string& name) {
  const Lock lock(databases_mutex_);
  databases_.erase(name);
}

DiskResult<std::unique_ptr<File>> SnapshotDisk::open(const std::string& name, OpenMode mode) {
  if (mode == OpenMode::kRead || !replication::is_replicated(name)) return local_->open(name, mode);
  std::optional<Changing> creating;
  if (mode == OpenMode::kCreate) creating.emplace(*this, FileChange::growth(name));
  auto file = local_->open(name, mode);
  if (!file) return file;
  return std::unique_ptr<File>(std::make_unique<WatchedFile>(*this, name, std::move(*file)));
}

DiskFailure SnapshotDisk::rename(const std::string& from, const std::string& to) {
  const Changing changing(*this, FileChange::rename(from, to));
  return local_->rename(from, to);
}

DiskFailure SnapshotDisk::remove(const std::string& name) {
  const Changing changing(*this, FileChange::removal(name));
  return local_->remove(name);
}

}  // namespace leveret::backup
