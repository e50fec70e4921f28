#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "queue/stream/stream_store.h"
#include "server/core/durability/commit_point.h"
#include "tests/sim/bookkeeper.h"
#include "tests/sim/clients.h"
#include "tests/sim/manual_worker.h"
#include "tests/sim/plan.h"
#include "tests/sim/sim_clock.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::sim {

// One life of a broker's process, from its recovery to its crash, on one thread. Loops, journals,
// queue hosts, joint publishes and dead letters are the server's own; this class stands in for
// sessions, the control loop and the store's threads.
class Life {
 public:
  struct Delivery {
    QueueName queue = 0;
    Id id = 0;
    std::uint64_t seq = 0;
    bool no_ack = false;
  };

  // Recovers. Throws PowerCut if the disk's power is cut.
  // `in_cluster` and `start_sync`: see on_damage and start_sync in RunningStore::Replicated.
  Life(queue::store::Disk& disk, SimClock& clock, Random& random, Ledger& ledger, Plan& plan,
       const std::function<void(const queue::store::Damage&)>& in_cluster = nullptr,
       const server::AsyncSync::Start& start_sync = nullptr);

  Ledger& ledger() { return ledger_; }
  queue::store::Store& store() { return *store_; }
  queue::store::Journal& journal() { return store_->journal(); }
  ManualWorker& worker() { return worker_; }
  ManualWorker& stream_reader() { return stream_reader_; }
  std::size_t loops() const { return loops_.count(); }
  server::Loop& loop(std::size_t index) { return loops_.at(static_cast<std::uint16_t>(index)); }
  Bookkeeper& books(std::size_t index) { return loop(index).part<Bookkeeper>(); }
  // Deliveries that leave a loop for its clients once its records are written.
  std::vector<Delivery>& output(std::size_t index) {
    return loop(index).part<std::vector<Delivery>>();
  }
  // Null: the queue is gone.
  Clients* clients(QueueName name);
  bool failed() const { return commit_point_->failed(); }

  bool is_in_turn() const { return in_turn_; }
  // A turn of a loop in which clients do `work`. True: it had mail, or has more to do.
  bool turn(std::size_t index, const std::function<void()>& work);
  void sync();
  // Runs everything that is under way, until nothing is.
  void settle_down();
  // Gives the loops the dead-letter routes of the plan, each with its next turn.
  void publish_routes();

  // Within a turn of that loop, or of the queue's.
  Id publish(std::size_t index, const queue::Message::Parts& parts, std::size_t body_size,
             const std::vector<QueueName>& queues);
  void add_queue(const QueuePlan& plan);
  void remove_queue(QueueName name);

  std::function<void(Id)> on_confirmed = [this](Id id) { ledger_.confirmed(id); };

 private:
  void add_parts(server::Loop& loop);
  void write_to_clients(std::size_t index);
  void on_published(const server::PublishedMail& mail);
  void look_for_failure();

  Random& random_;
  Ledger& ledger_;
  Plan& plan_;
  ManualWorker worker_;
  ManualWorker stream_reader_;
  std::unique_ptr<queue::stream::StreamStore> streams_;
  std::unique_ptr<queue::store::Store> store_;
  std::unique_ptr<server::CommitPoint> commit_point_;
  std::map<QueueName, Clients> clients_;
  server::Loops loops_;
  std::function<void()> work_;
  bool in_turn_ = false;
  std::map<Id, std::uint32_t> outcomes_;  // still to come of publishes that none has refused
  std::uint32_t queues_made_ = 0;
  std::uint32_t known_file_ = 0;
};

}  // namespace leveret::sim
