#include "tests/sim/cluster/machine.h"

#include <stdexcept>
#include <utility>

#include "tests/sim/trace.h"

namespace leveret::sim {

using queue::store::below, queue::store::chance, queue::store::FakeDisk;

Machine::Machine(const Shared& shared, config::ClusterSettings own, std::string source)
    : settings(std::move(own)),
      disk(std::make_unique<FakeDisk>(shared.random())),
      shared_(shared),
      source_(std::move(source)) {}

void Machine::start() {
  trace("%ld: %s starts", shared_.clock.now_ms(), name().c_str());
  shared_.network.forget_from(address());
  shared_.network.close_connections_of(*this);
  process_ = std::make_unique<Process>();
  Process& own = *process_;
  own.env.emplace(replication::Environment{
      *disk, clock_, own.log, own.apply, own.sync, own.read, shared_.sizes,
      [&own](std::function<void()> task) { own.tasks.push_back(std::move(task)); },
      [this] { return shared_.random(); },
      [this, from = address()](const std::string& to, const std::string& message) {
        shared_.network.send({from, to, message, this});
      },
      [](const std::string& what) { throw replication::ReplicaError(what); }});
  if (!source_.empty()) {
    own.standby.emplace(
        *own.env, name(), source_,
        replication::WarmStandby::Events{
            [] {}, [](const std::string& why) { throw std::logic_error("the standby " + why); }});
    return;
  }
  own.node.emplace(
      *own.env, settings,
      cluster::Node::Events{
          [this, &own](auto of_cluster) {
            shared_.leads(*this, own.node->consensus()->state().term, std::move(of_cluster));
          },
          [this, &own](const std::string& why) {
            trace("%ld: %s is deposed: %s", shared_.clock.now_ms(), name().c_str(), why.c_str());
            own.ends_at =
                shared_.clock.now_ms() + static_cast<MonotonicMs>(below(shared_.random, 300));
          },
          [this] { shared_.pass_time(*this); }});
  own.node->set_joins_by_itself(joins_by_itself);
}

void Machine::receive(Network::Packet packet) {
  if (!process_) return;
  process_->tasks.emplace_back([&own = *process_, packet = std::move(packet)] {
    if (own.node) own.node->receive(route(packet.sender->name(), packet.from), packet.message);
    if (own.standby) own.standby->receive(packet.message);
  });
}

void Machine::post_to_node(const std::function<void(cluster::Node&)>& task) {
  if (cluster::Node* own = node()) process_->tasks.emplace_back([own, task] { task(*own); });
}

void Machine::work(bool ticks) {
  if (is_frozen()) return;
  try {
    if (!process_ && shared_.clock.now_ms() >= std::max(starts_at_, disk_hangs_until)) start();
    if (process_) run(ticks);
    if (process_ && shared_.clock.now_ms() >= process_->ends_at) kill(0);
  } catch (const queue::store::PowerCut&) {
    cut_power(static_cast<MonotonicMs>(below(shared_.random, 1000)));
  } catch (const replication::ReplicaError& error) {
    on_failure(error.what());
  }
}

void Machine::run(bool ticks) {
  Process& own = *process_;
  if (ticks && own.node) own.node->tick();
  if (ticks && own.standby) own.standby->tick();
  for (int round = 0; round < 3; ++round) {
    for (; !own.tasks.empty(); own.tasks.pop_front()) own.tasks.front()();
    if (shared_.clock.now_ms() < disk_hangs_until) return;
    for (ManualWorker* worker : {&own.log, &own.apply, &own.sync, &own.read}) {
      if (worker->idle() || !chance(shared_.random, disk_speed)) continue;
      if (worker == &own.log && is_syncing(&own.log_synced_at)) continue;
      if (worker == &own.sync && is_syncing(&own.checkpoint_synced_at)) continue;
      worker->run_one();
    }
  }
}

bool Machine::is_syncing(MonotonicMs* until) const {
  if (sync_ms == 0) return false;
  const MonotonicMs now = shared_.clock.now_ms();
  if (*until == 0) *until = now + sync_ms * static_cast<MonotonicMs>(1 + below(shared_.random, 3));
  if (now < *until) return true;
  *until = 0;
  return false;
}

void Machine::on_failure(const std::string& what) {
  trace("%ld: %s fails: %s", shared_.clock.now_ms(), name().c_str(), what.c_str());
  if (disk_may_fill && what.ends_with("No space left on device")) return kill(100);
  if (may_be_superseded && what.ends_with(cluster::HistoryCheck::kSuperseded)) {
    ++refusals;
    return kill(1000);
  }
  const bool is_explained = what.starts_with("damage in")
                                ? has_rotted
                                : disk_may_fail && what.ends_with("Input/output error");
  if (!is_explained) throw std::logic_error(name() + " fails: " + what);
  kill(100);
  disk->clear_faults();
  disk->drop_caches();
  disk_may_fail = false;
}

void Machine::kill(MonotonicMs down_ms) {
  trace("%ld: %s ends", shared_.clock.now_ms(), name().c_str());
  shared_.ends(*this);
  process_.reset();
  disk->kill();
  // Data that a failed sync has lost must not stay visible in the cache; see PosixFile::sync().
  if (disk_may_fail) disk->drop_caches();
  frozen_until = 0;
  starts_at_ = shared_.clock.now_ms() + down_ms;
}

void Machine::cut_power(MonotonicMs down_ms) {
  trace("%ld: %s loses power", shared_.clock.now_ms(), name().c_str());
  shared_.ends(*this);
  process_.reset();
  disk->crash(shared_.random, {static_cast<FakeDisk::Unsynced>(below(shared_.random, 4)),
                               chance(shared_.random, 70)});
  frozen_until = 0;
  starts_at_ = shared_.clock.now_ms() + down_ms;
}

}  // namespace leveret::sim
