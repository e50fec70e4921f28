#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>

#include "config/settings.h"
#include "protocol/base/mutex.h"
#include "queue/store/disk/worker.h"
#include "queue/store/journal_thread.h"
#include "queue/store/store.h"
#include "queue/stream/stream_store.h"
#include "server/core/counters/histogram.h"
#include "server/core/durability/commit_point.h"

namespace leveret::server {

// The store in the data directory, with the threads that serve it: the journal's and the worker.
class RunningStore {
 public:
  // Called on any thread; see CommitPoint::Calls.
  struct Events {
    std::function<void()> space_changed;
    std::function<void()> failed;
  };

  // What is different where other machines have the files, too.
  struct Replicated {
    queue::store::Disk* disk = nullptr;  // in place of the directory's own
    // Not null: the disk is a cluster's, which is never torn and whose syncs wait for a majority.
    // It hears of damage first, for another node may have the file whole. Any thread.
    std::function<void(const queue::store::Damage&)> on_damage;
    // Hears of damage that the store has had to accept. Any thread.
    std::function<void()> on_loss = [] {};
    // See CommitPoint::Calls.
    AsyncSync::Start start_sync = nullptr;
    std::int64_t clock_lead_ms = 0;  // see Store::Options
  };

  // Reads the store, before the loops run. `journal_most`: bytes that the journal may grow to,
  // about, because a restart has to read it into memory. Throws std::runtime_error if the store
  // must not or cannot be used.
  RunningStore(Loops& loops, const std::string& directory, const config::Durability& durability,
               std::uint64_t journal_most, const Events& events, const Replicated& replicated);
  ~RunningStore();

  queue::store::Store& store() { return *store_; }
  queue::stream::StreamStore& streams() { return *streams_; }
  queue::store::Disk& disk() { return *disk_; }
  queue::store::Worker& worker() { return *worker_; }
  CommitPoint& commit_point() { return *commit_point_; }

  // Any thread.
  TimeHistogram sync_times() {
    const Lock lock(slow_mutex_);
    return sync_times_;
  }

  // Before the loops run.
  void start();
  // No loop uses the store any more: what was written becomes durable.
  void stop();

 private:
  CommitPoint::Calls calls(const Events& events, const Replicated& replicated);
  // Any thread.
  void on_synced(std::chrono::microseconds took);
  void on_slow_sync(std::chrono::milliseconds took);

  const config::Durability durability_;
  const Clock& clock_;
  std::unique_ptr<queue::store::Disk> own_disk_;
  queue::store::Disk* disk_;
  std::unique_ptr<queue::store::ThreadWorker> worker_;
  std::unique_ptr<queue::store::Store> store_;
  std::unique_ptr<CommitPoint> commit_point_;
  std::unique_ptr<queue::stream::StreamStore> streams_;
  std::optional<queue::store::ThreadWorker> stream_writer_{"stream-write"},
      stream_reader_{"stream-read"};
  std::unique_ptr<queue::store::JournalThread> journal_thread_;
  Mutex slow_mutex_;
  TimeHistogram sync_times_ LV_GUARDED_BY(slow_mutex_);
  // Slow syncs since the log was last told of some.
  int slow_syncs_ LV_GUARDED_BY(slow_mutex_) = 0;
  std::chrono::milliseconds slowest_sync_ LV_GUARDED_BY(slow_mutex_){0};
  MonotonicMs tell_slow_at_ LV_GUARDED_BY(slow_mutex_) = 0;
};

}  // namespace leveret::server
