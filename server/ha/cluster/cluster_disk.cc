#include "server/ha/cluster/cluster_disk.h"

#include <algorithm>
#include <cerrno>

#include "protocol/base/words.h"

namespace leveret::cluster {

using replication::Operation;

class ClusterDisk::OpenFile final : public File {
 public:
  OpenFile(ClusterDisk& disk, std::string name, std::unique_ptr<File> local)
      : disk_(disk), name_(std::move(name)), local_(std::move(local)) {}

  DiskFailure write_at(std::uint64_t offset, std::span<const iovec> parts) override {
    std::uint64_t bytes = 0;
    for (const iovec& part : parts) bytes += part.iov_len;
    if (offset + bytes > allocated_) {
      if (auto error = disk_.check_space(name_, bytes)) return error;
    }
    const auto add = [&](std::string* batch) {
      replication::add_write(name_, offset, parts, batch);
    };
    disk_.record({name_}, bytes, std::cref(add));
    return std::nullopt;
  }
  DiskFailure allocate(std::uint64_t size) override {
    if (auto error = disk_.check_space(name_, size)) return error;
    allocated_ = size;
    disk_.record({Operation::Type::kAllocate, name_, size});
    return std::nullopt;
  }
  DiskFailure truncate(std::uint64_t size) override {
    disk_.record({Operation::Type::kTruncate, name_, size});
    return std::nullopt;
  }
  DiskFailure sync() override { return disk_.sync_directory(); }
  DiskResult<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    return read_local<std::size_t>([&](File& file) { return file.read_at(offset, into); });
  }
  DiskResult<std::uint64_t> size() override {
    return read_local<std::uint64_t>([](File& file) { return file.size(); });
  }
  std::uint64_t unwritten_from() override {
    const auto from = read_local<std::uint64_t>([](File& file) { return file.unwritten_from(); });
    return from ? *from : UINT64_MAX;
  }

 private:
  template <typename Result>
  DiskResult<Result> read_local(const auto& at) {
    disk_.await_file(name_);
    if (local_) return at(*local_);
    const auto file = disk_.local_.open(name_, OpenMode::kRead);
    if (!file) return file.error();
    return at(**file);
  }

  ClusterDisk& disk_;
  const std::string name_;
  // The size from allocate(). Writes within it need no check for free space.
  std::uint64_t allocated_ = 0;
  // Null if this handle created the file, which did not exist locally at that time.
  const std::unique_ptr<File> local_;
};

DiskResult<std::unique_ptr<File>> ClusterDisk::open(const std::string& name, OpenMode mode) {
  if (!replication::is_replicated(name)) return local_.open(name, mode);
  await_file(name);
  auto local = local_.open(name, OpenMode::kRead);
  const bool creates = mode == OpenMode::kCreate;
  if (!local && !(creates && local.error().code == ENOENT)) return local.error();
  if (local && creates) return queue::store::disk_error("create", name, EEXIST);
  if (creates) record({Operation::Type::kCreate, name});
  return std::unique_ptr<File>(
      std::make_unique<OpenFile>(*this, name, creates ? nullptr : std::move(*local)));
}

DiskFailure ClusterDisk::rename(const std::string& from, const std::string& to) {
  if (!replication::is_replicated(from)) return local_.rename(from, to);
  if (const auto file = open(from, OpenMode::kRead); !file) return file.error();
  std::string operations;
  if (auto error = replication::add_rename(local_, from, to, &operations)) return error;
  record({from, to}, operations.size(),
         [&operations](std::string* batch) { *batch += operations; });
  return std::nullopt;
}

DiskFailure ClusterDisk::remove(const std::string& name) {
  if (!replication::is_replicated(name)) return local_.remove(name);
  if (const auto file = open(name, OpenMode::kRead); !file && file.error().code == ENOENT)
    return file.error();
  record({Operation::Type::kRemove, name});
  return std::nullopt;
}

DiskFailure ClusterDisk::sync_directory() {
  Lock lock(mutex_);
  await(committed_, recorded_, committed_moved_, lock);
  return std::nullopt;
}

bool ClusterDisk::start_sync(std::function<void()> done) {
  const Lock lock(mutex_);
  if (committed_ >= recorded_) return false;
  sync_target_ = recorded_;
  sync_done_ = std::move(done);
  if (recorded_ > taken_) want();
  return true;
}

DiskResult<std::vector<std::string>> ClusterDisk::list() {
  {
    Lock lock(mutex_);
    await_applied(recorded_, lock);
  }
  return local_.list();
}

DiskResult<Disk::Space> ClusterDisk::space_without(std::uint64_t kept, std::uint64_t most) {
  auto space = local_.space();
  if (!space) return space;
  space->free = std::min(space->free, most);
  const Lock lock(mutex_);
  // A pending change takes space twice: in the log and in its file.
  space->copies = 2;
  space->free -= std::min(space->free, kept + space->copies * (recorded_ - applied_));
  return space;
}

DiskResult<Disk::Space> ClusterDisk::space() {
  return space_without(sizes_.broker_reserve(), free_bytes_);
}

// No node can refuse a change that is in the log, so a full disk must be detected beforehand. The
// journal, the queue states and the definitions may use more space than segments, because nothing
// can be deleted without writing them. For those files only this node's free space counts.
DiskFailure ClusterDisk::check_space(const std::string& name, std::uint64_t bytes) {
  const bool can_wait = name.starts_with("segment-") || name.starts_with("stream-");
  const auto available = can_wait ? space() : space_without(2 * sizes_.checkpoint, UINT64_MAX);
  if (!available) return std::nullopt;
  // Nothing is freed without a saved state, so the other files leave most of the reserve to it.
  std::uint64_t loan = can_wait ? 0 : available->lendable;
  if (!name.starts_with("state-")) loan = (loan - std::min(loan, sizes_.reserve_file() / 4)) / 2;
  if (available->free + loan >= available->copies * bytes) return std::nullopt;
  return queue::store::disk_error("write", name, ENOSPC);
}

void ClusterDisk::record(const Operation& operation) {
  record({operation.name}, 0,
         [&operation](std::string* batch) { add_operation(operation, batch); });
}

void ClusterDisk::record(std::initializer_list<std::string_view> names, std::uint64_t bytes,
                         const std::function<void(std::string*)>& add) {
  constexpr std::uint64_t kHeadBytesMax = 128;
  // A large message is copied outside the lock. Otherwise the consensus thread would wait for the
  // copy and miss its heartbeats.
  Batch large;
  std::uint64_t large_bytes = 0;
  if (bytes > sizes_.entry) {
    std::string operations;
    add(&operations);
    large_bytes = operations.size();
    large.entries = replication::cut_into_entries(std::move(operations), sizes_.entry);
  }
  Lock lock(mutex_);
  // Backpressure: a writer waits while more than one window of changes has not been applied.
  if (recorded_ > sizes_.window) await_applied(recorded_ - sizes_.window, lock);
  if (!large.entries.empty()) {
    recorded_ += large_bytes;
    large.end = recorded_;
    batches_.push_back(std::move(large));
  } else {
    if (batches_.empty() || !batches_.back().entries.empty() ||
        batches_.back().operations.size() + bytes + kHeadBytesMax > sizes_.entry)
      batches_.emplace_back().operations.reserve(expected_bytes_);
    Batch& batch = batches_.back();
    const std::uint64_t before = batch.operations.size();
    add(&batch.operations);
    recorded_ += batch.operations.size() - before;
    batch.end = recorded_;
  }
  for (const std::string_view name : names) {
    const auto known = last_change_.find(name);
    if (known == last_change_.end()) {
      last_change_.emplace(name, recorded_);
    } else {
      known->second = recorded_;
    }
  }
  if (recorded_ - taken_ >= sizes_.entry / 4) want();
}

void ClusterDisk::await_file(std::string_view name) {
  Lock lock(mutex_);
  if (const auto change = last_change_.find(name); change != last_change_.end())
    await_applied(change->second, lock);
}

void ClusterDisk::await_applied(Position wanted, Lock& lock) {
  if (wanted > std::max(applied_, apply_awaited_)) {
    apply_awaited_ = wanted;
    callbacks_.wake();
  }
  await(applied_, wanted, applied_moved_, lock);
}

void ClusterDisk::await(const Position& reached, Position wanted, std::condition_variable& moved,
                        Lock& lock) {
  if (wanted > taken_) want();
  while (reached < wanted) {
    if (!callbacks_.pass_time) {
      moved.wait(lock.native());
      continue;
    }
    lock.native().unlock();
    callbacks_.pass_time();
    lock.native().lock();
  }
}

void ClusterDisk::want() {
  if (!std::exchange(wanted_, true)) callbacks_.wake();
}

std::optional<ClusterDisk::Batch> ClusterDisk::take(bool all) {
  const Lock lock(mutex_);
  if (closed_ || batches_.empty() || !(all || wanted_)) return std::nullopt;
  Batch batch = std::move(batches_.front());
  batches_.pop_front();
  taken_ = batch.end;
  expected_bytes_ = std::min(batch.operations.size(), sizes_.entry);
  wanted_ = wanted_ && !batches_.empty();
  if (batch.entries.empty())
    batch.entries = replication::cut_into_entries(std::move(batch.operations), sizes_.entry);
  return batch;
}

void ClusterDisk::committed(Position up_to) {
  std::function<void()> done;
  {
    const Lock lock(mutex_);
    committed_ = up_to;
    if (up_to >= sync_target_) done.swap(sync_done_);
  }
  committed_moved_.notify_all();
  if (done) done();
}

void ClusterDisk::applied(Position up_to) {
  {
    const Lock lock(mutex_);
    applied_ = up_to;
    std::erase_if(last_change_, [up_to](const auto& change) { return change.second <= up_to; });
  }
  applied_moved_.notify_all();
}

bool ClusterDisk::waits_for_apply() const {
  const Lock lock(mutex_);
  return applied_ < apply_awaited_;
}

void ClusterDisk::close() {
  const Lock lock(mutex_);
  closed_ = true;
}

void ClusterDisk::report_damage(const std::string& name) {
  const std::string file = name.empty() ? "the data directory" : name;
  if (has_word(beyond_repair_, file)) return;
  const Lock lock(mutex_);
  if (std::exchange(closed_, true)) return;
  damaged_ = file;
  callbacks_.wake();
}

std::optional<std::string> ClusterDisk::damaged() const {
  const Lock lock(mutex_);
  return damaged_;
}

}  // namespace leveret::cluster
