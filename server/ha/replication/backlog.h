#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "protocol/base/mutex.h"
#include "server/ha/replication/environment.h"
#include "server/ha/replication/messages.h"

namespace leveret::replication {

// What a single broker has done to its files lately, in memory, for its warm copies. It never makes
// the broker wait: it forgets what is beyond the window, and keeps nothing while nobody follows.
// Any thread.
class Backlog {
 public:
  Backlog(std::uint64_t cluster_id, const Sizes& sizes, std::function<std::uint64_t()> random)
      : cluster_id_(cluster_id), sizes_(sizes), random_(std::move(random)) {}

  // REQUIRES: no copy has asked yet.
  void set_cluster_id(std::uint64_t cluster_id) { cluster_id_ = cluster_id; }
  // add() appends operations that have been carried out, if anybody wants them.
  void record(const std::function<void(std::string* batch)>& add);
  // For an SnapshotSource. Operations are kept from now on.
  Checkpoint position();
  Pulled answer(const Pull& pull);

 private:
  struct Kept {
    Entry entry;
    std::uint64_t bytes_up_to = 0;
    std::uint64_t batch_ends_at = 0;  // in such bytes
  };

  void close_batch() LV_REQUIRES(mutex_);
  std::uint64_t last() const LV_REQUIRES(mutex_) { return base_.index + entries_.size(); }

  std::atomic<std::uint64_t> cluster_id_;
  const Sizes sizes_;
  const std::function<std::uint64_t()> random_;
  Mutex mutex_;
  LogId base_ LV_GUARDED_BY(mutex_);  // term 0: nothing is kept
  std::deque<Kept> entries_ LV_GUARDED_BY(mutex_);
  std::string batch_ LV_GUARDED_BY(mutex_);
  std::uint64_t bytes_ LV_GUARDED_BY(mutex_) = 0;
  std::uint64_t furthest_ LV_GUARDED_BY(mutex_) = 0;  // that a copy has, or begins with
};

// The number by which copies know this directory. Throws ReplicaError.
std::uint64_t cluster_id_of(Disk& disk, const std::function<std::uint64_t()>& random);
// Draws and stores another number, so that copies refuse to replace their files with these.
std::uint64_t renew_cluster_id(Disk& disk, const std::function<std::uint64_t()>& random);

}  // namespace leveret::replication
