#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "fake_disk.h"
#include "queue/message_queue.h"
#include "queue/store/store.h"
#include "tests/sim/manual_worker.h"
#include "tests/sim/sim_clock.h"

namespace leveret::queue::store {

// A store with one loop and durable queues on it, as small as its options go. Everything happens
// when the test says so.
class StoreRig {
 public:
  class Queue final : public StoredQueue {
   public:
    Queue(StoreRig& rig, StoreId id, const config::QueueSettings& settings);
    ~Queue() override;
    MessageQueue& core() override { return core_; }
    void store_answered(Effects& effects) override { execute(effects); }
    void execute(Effects& effects);

    void publish(std::string_view body);
    // Body, or "" if there is none at hand; a "*" behind what is redelivered.
    std::string get();
    void ack(std::uint64_t seq);
    void requeue(std::uint64_t seq);
    void page_out();
    std::uint64_t last_got() const { return last_got_; }
    const std::vector<Effect>& dead_letters() const { return dead_letters_; }

    StoreRig& rig;
    const StoreId id;
    QueueStore::Key key = 0;

   private:
    MessageQueue core_;
    std::vector<Effect> dead_letters_;
    std::uint64_t last_got_ = 0;
  };

  // Recovers what the disk holds; queues of it that are not asked for are kept in the store.
  // `compacts`: segment files are compacted without slack or delay.
  explicit StoreRig(Disk& disk, std::uint64_t rewrite_bytes = 1000, const sim::SimClock& clock = {},
                    const RecoveryOptions& recovery = {}, bool compacts = false);

  Queue& queue(StoreId id, const config::QueueSettings& settings = {});
  void remove(StoreId id);
  // One message for several queues.
  void publish(std::string_view body, const std::vector<StoreId>& queues);
  // Repeats a failed read in the next turn.
  void page_in(QueueKey key, PageNumber page);
  // Writes what was said to the journal; false if that could not be.
  bool turn();
  // Everything under way is done, and durable.
  void settle_down();
  void save_state();

  Store& store() { return *store_; }
  QueueStore& loop() { return *loop_; }
  sim::SimClock& clock() { return clock_; }
  sim::ManualWorker& worker() { return worker_; }
  bool failed() const { return failed_; }

 private:
  sim::SimClock clock_;
  sim::ManualWorker worker_;
  std::uint64_t salt_ = 1;
  std::unique_ptr<Store> store_;
  std::unique_ptr<QueueStore> loop_;
  std::deque<std::function<void()>> tasks_;
  std::map<StoreId, std::unique_ptr<Queue>> queues_;
  bool claimed_ = false;
  bool failed_ = false;
};

}  // namespace leveret::queue::store
