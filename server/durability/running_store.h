#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <set>
#include <string>

#include "config/settings.h"
#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "queue/store/disk.h"
#include "queue/store/journal_thread.h"
#include "queue/store/store.h"
#include "queue/store/worker.h"

namespace leveret::server {

class Broker;

// The broker's message store with the threads that serve it: the journal's and the worker.
//
// Built before the loops run; start() once they can take mail.
class DurableStore {
 public:
  // Reads the store. `journal_most`: bytes that the journal may grow to, about, because a restart
  // has to read it into memory. Throws std::runtime_error if the store must not or cannot be used.
  DurableStore(const std::string& directory, const config::Durability& durability,
               std::uint64_t journal_most, const Clock& clock);
  ~DurableStore();

  queue::store::Store& store() { return *store_; }
  queue::store::Disk& disk() { return *disk_; }

  // Gives every loop its part of the store. Before the loops run.
  void attach(Broker& broker);
  void start();
  // No loop uses the store any more: what was written becomes durable.
  void stop();

  // What is below it may be confirmed. Any thread.
  queue::store::JournalPosition confirmed() const;
  // What is written to the journal from now on is not confirmed before this is given back. For
  // moments: everybody waits. Any thread.
  queue::store::JournalPosition hold_confirms();
  void release_confirms(queue::store::JournalPosition held);
  // Something was written to the journal; `waited_for`: a confirm depends on it. Any thread.
  void written(bool waited_for);
  // Whether confirms wait for syncs at all.
  bool syncs_for_confirms() const { return durability_.mode == config::Durability::Mode::kFsync; }
  // Syncs the journal on this thread. False: it is being synced, and nothing was done.
  bool sync_here() { return journal_thread_->sync_here(); }

  // Something could not be written: if the disk has failed, the broker ends. Any thread.
  void not_written();
  // Whoever says that the journal has no space for something says so when it has, too. Publishers
  // are blocked as long as anybody finds it full. Any thread.
  void note_full(bool full);
  bool full() const { return full_.load(std::memory_order_acquire) > 0; }
  // Whether a record of that size can be written. Any thread.
  bool has_room(std::uint64_t bytes) const;

  // Whether a disk has failed. Any thread.
  bool failed() const { return failed_.load(std::memory_order_acquire); }

 private:
  static constexpr auto kNotHeld = std::numeric_limits<queue::store::JournalPosition>::max();

  void wake_waiting();
  void on_failed(const std::string& what);
  // Any thread.
  void on_slow_sync(std::chrono::milliseconds took);

  const config::Durability durability_;
  Broker* broker_ = nullptr;
  std::unique_ptr<queue::store::Disk> disk_;
  std::unique_ptr<queue::store::ThreadWorker> worker_;
  std::unique_ptr<queue::store::Store> store_;
  std::unique_ptr<queue::store::JournalThread> journal_thread_;
  std::atomic<bool> failed_{false};
  std::atomic<int> full_{0};  // how many find it full
  Mutex held_mutex_;
  std::multiset<queue::store::JournalPosition> held_ LV_GUARDED_BY(held_mutex_);
  std::atomic<queue::store::JournalPosition> held_from_{kNotHeld};  // the least
  // Since they were last told of.
  Mutex slow_mutex_;
  int slow_syncs_ LV_GUARDED_BY(slow_mutex_) = 0;
  std::chrono::milliseconds slowest_sync_ LV_GUARDED_BY(slow_mutex_){0};
  std::chrono::steady_clock::time_point slow_syncs_told_at_ LV_GUARDED_BY(slow_mutex_);
};

}  // namespace leveret::server
