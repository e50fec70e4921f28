#include "server/roles/standby_source.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "server/runtime/process/log_area.h"

namespace leveret::server {

StandbySource::StandbySource(const config::Settings& settings, const Clock& clock,
                             queue::store::Disk& disk)
    : loops_(clock, settings.data_dir, settings.replication->secret, 0,
             {{std::bind_front(&StandbySource::receive, this)},
              nullptr,
              [](const std::string& what) {
                log_of(LogArea::kCluster).error("warm standbys cannot follow any more: {}", what);
              }}),
      backlog_(replication::cluster_id_of(loops_.env().disk, queue::store::draw_random),
               loops_.env().sizes, queue::store::draw_random),
      disk_(disk, backlog_, [this, &clock] { return clock.now_ms() >= alone_from_; }),
      database_(disk_),
      snapshots_(loops_.env().disk, queue::store::draw_random(),
                 {[this] { return backlog_.position(); }, nullptr}),
      standbys_(clock) {
  const std::vector<std::string> names = replication::list_replicated(disk);
  const auto is_definitions = [](const std::string& name) {
    return name.starts_with("definitions.") && name.ends_with(".db");
  };
  const auto is_store = [](const std::string& name) { return name.starts_with("journal-"); };
  // A broker that has run here before has both kinds of files. If one kind is missing, data was
  // lost, and a new id keeps the standbys from copying that loss.
  if (std::none_of(names.begin(), names.end(), is_definitions) ||
      std::none_of(names.begin(), names.end(), is_store))
    backlog_.set_cluster_id(
        replication::renew_cluster_id(loops_.env().disk, queue::store::draw_random));
  log_of(LogArea::kCluster)
      .info("listening for warm standbys on {}", loops_.listen(*settings.replication->listen));
  loops_.identity().set({node_name(settings) + ":" + settings.data_dir, "", backlog_.cluster_id()});
  loops_.start();
}

StandbySource::~StandbySource() {
  constexpr int kPolls = 200;
  const std::uint64_t last = backlog_.position().log_id.index;
  std::uint64_t retain_after = 0;
  try {
    for (int i = 0; i < kPolls && retain_after < last; ++i) {
      if (i > 0) std::this_thread::sleep_for(std::chrono::milliseconds(10));
      loops_.call([&] { retain_after = standbys_.retain_after(); });
    }
  } catch (const std::exception& error) {
    log_of(LogArea::kCluster).warn("the standbys may lack the last changes: {}", error.what());
  }
  loops_.stop();
}

void StandbySource::begin_serving() {
  // Running standbys reconnect within this time. A promoted standby may never get one of its own.
  constexpr MonotonicMs kReconnectMs = 6000;
  alone_from_ = loops_.env().clock.now_ms() + kReconnectMs;
  loops_.identity().set({loops_.identity().get()->cluster, "", backlog_.cluster_id()});
  is_serving_ = true;
}

Replication StandbySource::for_broker() {
  return {{&disk_, nullptr, [this] { note_loss(); }},
          &database_,
          {[this] { return status(); }, nullptr}};
}

// Standbys fetch the broker's files after its restart, and would lose the same data. A new id makes
// them stop instead.
void StandbySource::note_loss() {
  if (is_serving_ || has_lost_data_.exchange(true)) return;
  try {
    backlog_.set_cluster_id(
        replication::renew_cluster_id(loops_.env().disk, queue::store::draw_random));
  } catch (const replication::ReplicaError&) {
    // The disk is full or failing. An id in memory protects the standbys until the next start.
    backlog_.set_cluster_id(queue::store::draw_random() | 1);
  }
  log_of(LogArea::kCluster)
      .error(
          "this broker has lost data, so its warm standbys stop and keep their files. Take over "
          "with one of them, or empty them so that they follow again");
}

void StandbySource::receive(const std::string& route, std::string_view message) {
  if (!is_serving_) return;
  const replication::Environment& env = loops_.env();
  if (const auto pull = replication::decode<replication::Pull>(message)) {
    replication::Pulled answer = backlog_.answer(*pull);
    answer.wall_ms = static_cast<std::uint64_t>(env.clock.wall_ms());
    standbys_.note(route, *pull, answer);
    alone_from_ = env.clock.now_ms() + replication::kStandbyForgottenMs;
    disk_.set_format_limit(standbys_.store_format());
    return env.send(route, replication::encode(answer));
  }
  if (!replication::SnapshotSource::is_request(message)) return;
  env.apply_worker.post([this, &env, route, request = std::string(message)] {
    try {
      if (auto answer = snapshots_.answer(request))
        env.post([&env, route, bytes = std::move(*answer)] { env.send(route, bytes); });
    } catch (const replication::ReplicaError& error) {
      // The standby repeats its request, and the broker handles a failing disk itself.
      log_of(LogArea::kCluster).warn("cannot answer a standby: {}", error.what());
    }
  });
}

replication::Status StandbySource::status() {
  replication::Status status;
  loops_.call([&] {
    standbys_.add_status(disk_.needed_format(), loops_.env().clock.wall_ms(), &status.peers);
  });
  return status;
}

}  // namespace leveret::server
