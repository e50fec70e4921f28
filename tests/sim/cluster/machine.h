#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/ha/cluster/node.h"
#include "server/ha/replication/warm_standby.h"
#include "tests/sim/cluster/network.h"
#include "tests/sim/manual_worker.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::sim {

// A simulated machine: a disk, and a process that is a node or a warm standby. It runs the daemon's
// classes without threads and sockets. The process is restarted whenever it has ended.
class Machine {
 public:
  struct Shared {
    Random& random;
    SimClock& clock;
    Network& network;
    replication::Sizes sizes;
    std::function<void(Machine&, std::uint64_t term, std::shared_ptr<cluster::ClusterDisk>)> leads =
        nullptr;
    std::function<void(Machine&)> ends = nullptr;
    std::function<void(Machine&)> pass_time = nullptr;
  };

  // `source` is the source's address for a warm standby, and empty for a node.
  Machine(const Shared& shared, config::ClusterSettings own, std::string source = "");

  // What the receiver of a packet answers to.
  static std::string route(const std::string& name, const std::string& address) {
    return "(" + name + "@" + address;
  }

  const std::string& name() const { return settings.node; }
  std::string address() const { return settings.nodes.at(name()).text(); }
  // Returns null if the process is not running, or is a standby.
  cluster::Node* node() const { return process_ && process_->node ? &*process_->node : nullptr; }
  bool is_frozen() const { return shared_.clock.now_ms() < frozen_until; }

  void receive(Network::Packet packet);
  // Does the work of all the process's threads for one step of time.
  void work(bool ticks);
  void post_to_node(const std::function<void(cluster::Node&)>& task);
  void kill(MonotonicMs down_ms);
  void cut_power(MonotonicMs down_ms);

  config::ClusterSettings settings;  // the next start reads them
  std::unique_ptr<queue::store::FakeDisk> disk;
  std::string ip = settings.nodes.at(name()).host;
  std::int64_t clock_skew_ms = 0;
  MonotonicMs sync_ms = 0;  // a write of the log or of a checkpoint takes one to three syncs
  MonotonicMs frozen_until = 0;
  MonotonicMs disk_hangs_until = 0;
  unsigned disk_speed = 100;  // the chance of each worker to do a job in a step
  bool disk_may_fail = false;
  bool has_rotted = false;
  bool disk_may_fill = false;
  bool may_be_superseded = false;
  bool joins_by_itself = false;
  int refusals = 0;  // how often the node has refused to run because it is superseded

 private:
  struct SkewedClock final : Clock {
    explicit SkewedClock(const Machine& owner) : machine(owner) {}
    MonotonicMs now_ms() const override { return machine.shared_.clock.now_ms(); }
    std::int64_t wall_ms() const override {
      return machine.shared_.clock.wall_ms() + machine.clock_skew_ms;
    }

    const Machine& machine;
  };
  struct Process {
    MonotonicMs log_synced_at = 0, checkpoint_synced_at = 0;  // 0: no job has begun
    ManualWorker log, apply, sync, read;
    std::deque<std::function<void()>> tasks;
    std::optional<replication::Environment> env;
    std::optional<cluster::Node> node;
    std::optional<replication::WarmStandby> standby;
    MonotonicMs ends_at = INT64_MAX;
  };

  void start();
  void run(bool ticks);
  bool is_syncing(MonotonicMs* until) const;
  void on_failure(const std::string& what);

  const Shared& shared_;
  const std::string source_;
  const SkewedClock clock_{*this};
  std::unique_ptr<Process> process_;
  MonotonicMs starts_at_ = 0;
};

}  // namespace leveret::sim
