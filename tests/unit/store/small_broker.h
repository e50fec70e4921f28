#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "queue/message_queue.h"
#include "queue/store/queue_store.h"
#include "queue/store/store.h"

namespace leveret::queue::store {

// Durable queues on one loop over a store, all on the test's thread: nothing is under way when a
// call returns, and everything said so far is durable.
class SmallBroker {
 public:
  struct Sizes {
    std::uint64_t journal_file_bytes = 256 * 1024;
    std::uint64_t journal_bytes = 8 * 1024 * 1024;
    PageSizes pages;
    bool use_spare_copies = false;
  };
  // Reads what the disk holds.
  explicit SmallBroker(Disk& disk, Sizes sizes);
  explicit SmallBroker(Disk& disk) : SmallBroker(disk, Sizes{}) {}
  ~SmallBroker();

  struct Content {
    std::size_t size = 100;
    std::uint8_t priority = 0;
    bool persistent = true;
  };
  // Before anything else happens to it. Brings back what the store has of it.
  void declare(StoreId id, const config::QueueSettings& settings = {});
  // One message; its name is its routing key.
  void publish(const std::string& name, const std::vector<StoreId>& queues, Content content);
  void publish(const std::string& name, const std::vector<StoreId>& queues) {
    publish(name, queues, Content{});
  }
  // "name", or "name again" if redelivered; "" if the queue is empty. Unacked until it is settled.
  std::string get(StoreId id);
  // The last ones that get() gave.
  void ack(StoreId id);
  void requeue(StoreId id);
  // Has everything in pages that may be.
  void page_out(StoreId id);
  void save_state();
  // Gets and acks all: their names, in order.
  std::vector<std::string> drain(StoreId id);
  QueueCounts counts(StoreId id);

  Store& store() { return *store_; }
  const std::vector<Damage>& damages() const { return damages_; }
  // Why the disk is not used any more; "" if it is.
  const std::string& failure() const { return failure_; }

 private:
  class Queue;
  class TestClock final : public Clock {
   public:
    MonotonicMs now_ms() const override { return 1000; }
    std::int64_t wall_ms() const override { return 1'700'000'000'000; }
  };
  class TestWorker final : public Worker {
   public:
    void post(std::function<void()> job) override { jobs.push_back(std::move(job)); }
    std::deque<std::function<void()>> jobs;
  };

  void run();
  void execute(Queue& queue, Effects* effects);
  Queue& find(StoreId id);

  const Sizes sizes_;
  TestClock clock_;
  TestWorker worker_;
  std::mt19937_64 random_{7};
  std::deque<std::function<void()>> tasks_;
  std::vector<Damage> damages_;
  std::string failure_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<QueueStore> queue_store_;
  std::map<StoreId, std::unique_ptr<Queue>> queues_;
};

}  // namespace leveret::queue::store
