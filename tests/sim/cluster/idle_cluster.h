#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "tests/sim/cluster/machine.h"

namespace leveret::sim {

// Three nodes without brokers, on a network that loses nothing until it is cut.
struct IdleCluster {
  explicit IdleCluster(std::uint64_t seed, const replication::Sizes& sizes = {4096, 4096, 16384})
      : random(seed) {
    shared.sizes = sizes;
    config::ClusterSettings settings;
    settings.name = "idle";
    for (const char* name : {"a", "b", "c"}) settings.nodes[name].host = name;
    for (const char* name : {"a", "b", "c"}) {
      settings.node = name;
      machines.emplace_back(shared, settings);
    }
    timeout_ms = settings.election_timeout_ms;
    run_until(10'000, [this] { return leader() != nullptr; });
    run_for(1000 + static_cast<MonotonicMs>(queue::store::below(random, 300)));
  }

  // Returns false if the condition has not become true within `limit_ms`.
  bool run_until(MonotonicMs limit_ms, const std::function<bool()>& condition) {
    for (const MonotonicMs end = clock.now_ms() + limit_ms; clock.now_ms() < end;) {
      clock.advance(cluster::Node::kTickMs);
      network.deliver(machines);
      for (Machine& machine : machines) machine.work(/*ticks=*/true);
      if (condition()) return true;
    }
    return false;
  }
  void run_for(MonotonicMs duration_ms) {
    run_until(duration_ms, [] { return false; });
  }
  Machine* leader() {
    for (Machine& machine : machines) {
      const auto* consensus = machine.node() == nullptr ? nullptr : machine.node()->consensus();
      if (consensus != nullptr && consensus->is_leader()) return &machine;
    }
    return nullptr;
  }
  void drop_messages_to(const Machine& receiver) {
    for (const Machine& sender : machines)
      network.cuts.emplace(sender.address(), receiver.address());
  }
  void drop_messages_from(const Machine& sender) {
    for (const Machine& receiver : machines)
      network.cuts.emplace(sender.address(), receiver.address());
  }

  Random random;
  SimClock clock;
  Network network{random, clock};
  MonotonicMs timeout_ms = 0;
  std::shared_ptr<cluster::ClusterDisk> leaders_disk;
  Machine::Shared shared{
      random,
      clock,
      network,
      {},
      [this](Machine&, std::uint64_t, auto disk) { leaders_disk = std::move(disk); },
      [](Machine&) {},
      [this](Machine&) { run_for(cluster::Node::kTickMs); }};
  std::deque<Machine> machines;
};

}  // namespace leveret::sim
