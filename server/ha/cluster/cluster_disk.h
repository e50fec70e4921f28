#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/mutex.h"
#include "server/ha/replication/entry.h"
#include "server/ha/replication/environment.h"
#include "server/ha/replication/operation.h"

namespace leveret::cluster {

using replication::Disk, replication::DiskFailure, replication::DiskResult, replication::File;

// The Disk that the leader's broker uses. It changes no file itself. Each change becomes part of a
// log entry, and every node, including this one, applies the entry once it is committed.
//
// A sync returns when all earlier changes are committed. So every answer that the broker sends
// after a sync is backed by a majority. A read waits until this node has applied the changes to
// that file.
//
// Any thread. After close(), a call that has to wait may block until the process ends.
class ClusterDisk final : public Disk {
 public:
  // An offset in the stream of all encoded operations, in bytes.
  using Position = std::uint64_t;
  struct Batch {
    std::string operations;  // the encoded operations, while more can be added
    // Replaces `operations` once the batch is complete.
    std::vector<replication::Entry> entries = {};
    Position end = 0;
  };
  struct Callbacks {
    // Tells the node that take(), waits_for_apply() or damaged() has a result. Called on any
    // thread.
    std::function<void()> wake;
    // Only for simulations: lets the other simulated threads run while a caller waits.
    std::function<void()> pass_time = nullptr;
  };

  // `beyond_repair`: see report_damage().
  ClusterDisk(Disk& local, const replication::Sizes& sizes, std::vector<std::string> beyond_repair,
              Callbacks callbacks)
      : local_(local),
        sizes_(sizes),
        beyond_repair_(std::move(beyond_repair)),
        callbacks_(std::move(callbacks)) {}

  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  DiskFailure rename(const std::string& from, const std::string& to) override;
  DiskFailure remove(const std::string& name) override;
  DiskFailure sync_directory() override;
  DiskResult<std::vector<std::string>> list() override;
  // The local free space minus a reserve for the log, but no more than a majority has.
  DiskResult<Space> space() override;
  // This keeps the store from filling files with zeros in advance, which would all be replicated.
  bool copies_on_write() override { return true; }
  std::uint32_t format_limit() override { return format_limit_; }
  void note_format(std::uint32_t format) override { needed_format_ = format; }
  std::uint32_t needed_format() const { return needed_format_; }

  // A sync that does not block. Returns false if all changes are committed already. Otherwise the
  // consensus thread calls `done` once they are, which must not block. One at a time.
  bool start_sync(std::function<void()> done);

  // Closes the disk, so that the broker's reaction to the damage reaches no other node. Does
  // nothing for a file that is known to be beyond repair.
  void report_damage(const std::string& name);

  // Only Leadership calls the following functions.

  // Removes and returns the oldest batch. Without `all`, it does so only if a writer is waiting or
  // much data has accumulated.
  std::optional<Batch> take(bool all);
  void committed(Position up_to);
  void applied(Position up_to);
  // True while a caller is blocked until more changes are applied.
  bool waits_for_apply() const;
  void close();
  std::optional<std::string> damaged() const;
  void set_free_bytes(std::uint64_t bytes) { free_bytes_ = bytes; }
  void set_format_limit(std::uint32_t format) { format_limit_ = format; }

 private:
  class OpenFile;

  // Appends operations on the files in `names`. `bytes` estimates how much add() appends.
  void record(std::initializer_list<std::string_view> names, std::uint64_t bytes,
              const std::function<void(std::string*)>& add);
  void record(const replication::Operation& operation);
  DiskResult<Space> space_without(std::uint64_t kept, std::uint64_t most);
  DiskFailure check_space(const std::string& name, std::uint64_t bytes);
  void await_file(std::string_view name);
  void await_applied(Position wanted, Lock& lock) LV_REQUIRES(mutex_);
  void await(const Position& reached, Position wanted, std::condition_variable& moved, Lock& lock)
      LV_REQUIRES(mutex_);
  void want() LV_REQUIRES(mutex_);

  Disk& local_;
  const replication::Sizes sizes_;
  const std::vector<std::string> beyond_repair_;
  const Callbacks callbacks_;
  std::atomic<std::uint64_t> free_bytes_{UINT64_MAX};
  std::atomic<std::uint32_t> format_limit_{1};
  std::atomic<std::uint32_t> needed_format_{1};

  mutable Mutex mutex_;
  std::condition_variable committed_moved_;
  std::condition_variable applied_moved_;
  std::deque<Batch> batches_ LV_GUARDED_BY(mutex_);
  // By file name: the position of the last change that has not been applied yet.
  std::map<std::string, Position, std::less<>> last_change_ LV_GUARDED_BY(mutex_);
  Position recorded_ LV_GUARDED_BY(mutex_) = 0;
  Position taken_ LV_GUARDED_BY(mutex_) = 0;
  Position committed_ LV_GUARDED_BY(mutex_) = 0;
  Position applied_ LV_GUARDED_BY(mutex_) = 0;
  Position apply_awaited_ LV_GUARDED_BY(mutex_) = 0;
  // From start_sync().
  Position sync_target_ LV_GUARDED_BY(mutex_) = 0;
  std::function<void()> sync_done_ LV_GUARDED_BY(mutex_);
  // The size of the previous batch, which is reserved for the next one.
  std::uint64_t expected_bytes_ LV_GUARDED_BY(mutex_) = 0;
  bool wanted_ LV_GUARDED_BY(mutex_) = false;
  bool closed_ LV_GUARDED_BY(mutex_) = false;
  std::optional<std::string> damaged_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::cluster
