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

// The recent file changes of a single broker, kept in memory for its warm standbys. It never makes
// the broker wait: it drops entries beyond the window, and keeps nothing while no standby follows.
// Any thread.
class Backlog {
 public:
  Backlog(std::uint64_t cluster_id, const Sizes& sizes, std::function<std::uint64_t()> random)
      : cluster_id_(cluster_id), sizes_(sizes), random_(std::move(random)) {}

  std::uint64_t cluster_id() const { return cluster_id_; }
  // REQUIRES: no standby has sent a request yet.
  void set_cluster_id(std::uint64_t cluster_id) { cluster_id_ = cluster_id; }
  // Calls add() to append operations that have been carried out, unless no standby needs them.
  void record(const std::function<void(std::string* batch)>& add);
  // Returns the position for a SnapshotSource, and keeps all operations from now on.
  Checkpoint position();
  Pulled answer(const Pull& pull);

 private:
  struct Kept {
    Entry entry;
    std::uint64_t bytes_up_to = 0;
    std::uint64_t batch_ends_at = 0;  // `bytes_up_to` of the last entry of its batch
  };

  void close_batch() LV_REQUIRES(mutex_);
  std::uint64_t last() const LV_REQUIRES(mutex_) { return base_.index + entries_.size(); }

  std::atomic<std::uint64_t> cluster_id_;
  const Sizes sizes_;
  const std::function<std::uint64_t()> random_;
  Mutex mutex_;
  LogId base_ LV_GUARDED_BY(mutex_);  // the term is 0 while nothing is recorded
  std::deque<Kept> entries_ LV_GUARDED_BY(mutex_);
  std::string batch_ LV_GUARDED_BY(mutex_);
  std::uint64_t bytes_ LV_GUARDED_BY(mutex_) = 0;
  // The highest index that a standby has, or at which its snapshot begins.
  std::uint64_t furthest_ LV_GUARDED_BY(mutex_) = 0;
};

// Returns the id by which standbys recognize this directory, and creates it if needed. Throws
// ReplicaError.
std::uint64_t cluster_id_of(Disk& disk, const std::function<std::uint64_t()>& random);
// Stores a new random id, so that standbys refuse to replace their files with these.
std::uint64_t renew_cluster_id(Disk& disk, const std::function<std::uint64_t()>& random);

}  // namespace leveret::replication
