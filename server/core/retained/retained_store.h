#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "config/metadata/database_files.h"
#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "server/core/retained/retained_writer.h"
#include "server/core/retained/topic_claims.h"

namespace leveret::server {

class Loops;

// The retained messages of all vhosts, and the thread that reads and writes them. The thread and
// the file exist only once a message has been retained. Event loops use RetainedMessages instead.
//
// Any thread. Only the constructor and stop() wait for the disk. Callbacks run on the store's
// thread and must not block. They are dropped after stop().
class RetainedStore {
 public:
  using PutDone = std::function<void(RetainResult)>;
  using Found = std::function<void(RetainedBatch)>;
  using FoundEach = std::function<void(std::vector<RetainedBatch>)>;

  // Opens the file in `directory` if there is one. `files` and `clock` must outlive stop(). Throws
  // std::runtime_error if a later release has written the file. Damage is only logged.
  RetainedStore(const std::string& directory, config::DatabaseFiles& files, const Clock& clock);
  ~RetainedStore() { stop(); }

  // For each vhost. 0: no limit.
  void set_limits(const RetainedAmount& limits);
  // Names the vhosts that exist. The messages of all others are deleted, and new ones are refused.
  void set_vhosts(const std::set<std::string>& names);
  // Adds one to them, without the cost of naming all.
  void add_vhost(const std::string& name);

  // See RetainedMessages. A null message deletes, too.
  void put(std::string_view vhost, std::string_view topic, queue::MessageRef message,
           std::uint8_t qos, PutDone done, std::string_view alias = {});
  void find_each(std::vector<RetainedQuery> queries, std::uint64_t change, FoundEach found);
  std::uint64_t last_change() const;
  bool is_since_start(std::uint64_t change) const;
  bool is_empty(std::string_view vhost) const;
  bool is_congested() const;
  // The batch reflects all earlier changes.
  void find(RetainedQuery query, Found found);
  // Calls `done` when all earlier changes have been written, with kStored unless the last
  // transaction has failed. It calls `done` at once if nothing was ever retained.
  void flush(PutDone done);

  retained::TopicClaims& claims() { return claims_; }

  // As of the last transaction.
  RetainedUsage usage() const;
  // The number of messages that were not stored since the start.
  std::uint64_t refusals() const { return refusals_; }

  // While the result exists, changes stay in the write-ahead log as long as possible. A backup
  // needs that, because it has to keep in memory what is overwritten before it has read it.
  std::shared_ptr<void> defer_checkpoints() const { return checkpoint_holders_; }

  // Writes the changes that wait, and closes the file.
  void stop();

 private:
  using SteadyClock = std::chrono::steady_clock;
  using Change = retained::Change;
  struct Search {
    std::vector<RetainedQuery> queries;
    std::uint64_t change = 0;
    FoundEach found;
  };
  // What the thread does in one iteration.
  struct Work {
    std::vector<Search> early_searches;  // they need none of the changes
    std::vector<Change> changes;
    std::vector<Search> searches;
    RetainedAmount limits;
    std::uint64_t last_change = 0;
    bool is_last = false;
  };

  // Returns whether the thread has to be notified.
  bool add_change(Change change) LV_REQUIRES(mutex_);
  void ensure_thread() LV_REQUIRES(mutex_);
  void run();
  Work wait_for_work();
  void answer(const Search& search);
  void write(Work& work);
  void publish_usage(std::uint64_t last_change);

  const Clock& clock_;
  const std::uint64_t change_at_start_;
  retained::TopicClaims claims_;
  retained::RetainedWriter writer_;  // belongs to the thread once that runs
  const std::shared_ptr<int> checkpoint_holders_ = std::make_shared<int>();
  std::atomic<std::uint64_t> waiting_bytes_{0};  // of the changes that are not written yet
  std::atomic<std::uint64_t> refusals_{0};

  mutable Mutex mutex_;
  std::condition_variable wake_;
  std::vector<Change> changes_ LV_GUARDED_BY(mutex_);
  SteadyClock::time_point write_at_ LV_GUARDED_BY(mutex_);  // the deadline of `changes_`
  std::deque<Search> searches_ LV_GUARDED_BY(mutex_);
  // The vhosts that exist, each with the number of its last change.
  std::map<std::string, std::uint64_t, std::less<>> vhosts_ LV_GUARDED_BY(mutex_);
  std::uint64_t last_change_ LV_GUARDED_BY(mutex_) = change_at_start_;
  std::uint64_t last_written_ LV_GUARDED_BY(mutex_) = change_at_start_;
  RetainedUsage usage_ LV_GUARDED_BY(mutex_);
  bool is_usage_known_ LV_GUARDED_BY(mutex_) = true;  // false: the file could not be opened yet
  RetainedAmount limits_ LV_GUARDED_BY(mutex_);
  bool is_running_ LV_GUARDED_BY(mutex_) = false;
  bool is_stopping_ LV_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

// The store is a part of the control loop, but any thread may call this.
RetainedStore& retained_store_of(const Loops& loops);

}  // namespace leveret::server
