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

// The disk of the broker on a leader. It changes no file: a change becomes part of an entry, and
// every node, this one too, carries it out once it is committed. A sync returns when all changes
// before it are committed, so whatever a broker says only after a sync needs a majority. Who looks
// at a file waits until this node has carried out the changes to it.
//
// Any thread. Once it is closed, whoever has to wait waits until the process ends.
class ClusterDisk final : public Disk {
 public:
  // Counts the bytes of all operations.
  using Position = std::uint64_t;
  struct Batch {
    std::string operations;                        // that are still being collected
    std::vector<replication::Entry> entries = {};  // in their place, once they are not
    Position end = 0;
  };
  struct Callbacks {
    std::function<void()> wake;  // take() or damaged() has something
    // In a simulation: lets others work while a caller waits.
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
  // Less what the log may still take, and no more than the other voters have.
  DiskResult<Space> space() override;
  // So nobody writes zeros ahead, which would only be sent around.
  bool copies_on_write() override { return true; }

  // Closes the disk, so that what the broker makes of the damage reaches no other node. Not for a
  // file that is beyond repair.
  void report_damage(const std::string& name);

  // For the node.

  // What is waited for, or large; `all`: whatever there is.
  std::optional<Batch> take(bool all);
  void committed(Position up_to);
  void applied(Position up_to);
  void close();
  std::optional<std::string> damaged() const;
  void set_free_bytes(std::uint64_t bytes) { free_bytes_ = bytes; }

 private:
  class OpenFile;

  // `bytes`: about as many as add() appends.
  void record(std::initializer_list<std::string_view> names, std::uint64_t bytes,
              const std::function<void(std::string*)>& add);
  void record(const replication::Operation& operation);
  DiskResult<Space> space_without(std::uint64_t kept, std::uint64_t most);
  DiskFailure check_space(const std::string& name, std::uint64_t bytes);
  void await_file(std::string_view name);
  void await(const Position& reached, Position wanted, Lock& lock) LV_REQUIRES(mutex_);
  void want() LV_REQUIRES(mutex_);

  Disk& local_;
  const replication::Sizes sizes_;
  const std::vector<std::string> beyond_repair_;
  const Callbacks callbacks_;
  std::atomic<std::uint64_t> free_bytes_{UINT64_MAX};

  mutable Mutex mutex_;
  std::condition_variable moved_;
  std::deque<Batch> batches_ LV_GUARDED_BY(mutex_);
  std::map<std::string, Position, std::less<>> last_change_
      LV_GUARDED_BY(mutex_);  // not yet applied
  Position recorded_ LV_GUARDED_BY(mutex_) = 0;
  Position taken_ LV_GUARDED_BY(mutex_) = 0;
  Position committed_ LV_GUARDED_BY(mutex_) = 0;
  Position applied_ LV_GUARDED_BY(mutex_) = 0;
  std::uint64_t expected_bytes_ LV_GUARDED_BY(mutex_) = 0;  // of a batch, which need not grow then
  bool wanted_ LV_GUARDED_BY(mutex_) = false;
  bool closed_ LV_GUARDED_BY(mutex_) = false;
  std::optional<std::string> damaged_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::cluster
