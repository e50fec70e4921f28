#include "server/ha/roles/copy_source.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "server/runtime/process/log_area.h"

namespace leveret::server {

CopySource::CopySource(const config::Settings& settings, const Clock& clock,
                       queue::store::Disk& disk)
    : loops_(clock, settings.data_dir, settings.replication->secret, 0,
             {{std::bind_front(&CopySource::receive, this)},
              nullptr,
              [](const std::string& what) {
                log_of(LogArea::kCluster).error("copies cannot follow any more: {}", what);
              }}),
      backlog_(replication::origin_of(loops_.around().disk, queue::store::draw_random),
               loops_.around().sizes, queue::store::draw_random),
      disk_(disk, backlog_),
      database_(disk_),
      images_(loops_.around().disk, queue::store::draw_random(),
              {[this] { return backlog_.position(); }, nullptr}),
      feed_(clock) {
  const std::vector<std::string> names = replication::list_replicated(disk);
  const auto is_definitions = [](const std::string& name) { return name.ends_with(".db"); };
  const auto is_store = [](const std::string& name) { return name.starts_with("journal-"); };
  // A copy that knows this directory has seen it with both kinds of files.
  if (std::none_of(names.begin(), names.end(), is_definitions) ||
      std::none_of(names.begin(), names.end(), is_store))
    backlog_.set_origin(replication::renew_origin(loops_.around().disk, queue::store::draw_random));
  log_of(LogArea::kCluster)
      .info("copies may follow on {}", loops_.listen(*settings.replication->listen));
  loops_.start(/*with_relay=*/false);
}

CopySource::~CopySource() {
  constexpr int kPolls = 200;
  const std::uint64_t last = backlog_.position().place.index;
  std::uint64_t wanted_from = 0;
  for (int i = 0; i < kPolls && wanted_from < last; ++i) {
    if (i > 0) std::this_thread::sleep_for(std::chrono::milliseconds(10));
    loops_.call([&] { wanted_from = feed_.wanted_from(); });
  }
  loops_.stop();
}

Replication CopySource::for_broker() {
  return {{&disk_, nullptr, [this] { note_loss(); }},
          &database_,
          {[this] { return status(); }, nullptr}};
}

// After a restart of the broker its copies fetch its files, and would lose what it has lost.
void CopySource::note_loss() {
  if (serves_ || has_lost_data_.exchange(true)) return;
  try {
    backlog_.set_origin(replication::renew_origin(loops_.around().disk, queue::store::draw_random));
  } catch (const replication::ReplicaError&) {
    // The disk is full or failing. The copies are then protected until the next start.
    backlog_.set_origin(queue::store::draw_random() | 1);
  }
  log_of(LogArea::kCluster)
      .error(
          "this broker has lost data, so its warm standbys stop and keep their files. Take over "
          "with one of them, or empty them so that they follow again");
}

void CopySource::receive(const std::string& route, std::string_view message) {
  if (!serves_) return;
  const replication::Surroundings& around = loops_.around();
  if (const auto pull = replication::decode<replication::Pull>(message)) {
    const replication::Pulled answer = backlog_.answer(*pull);
    feed_.note(route, *pull, answer);
    return around.send(route, replication::encode(answer));
  }
  if (!replication::ImageSource::is_request(message)) return;
  around.apply_worker.post([this, &around, route, request = std::string(message)] {
    try {
      if (auto answer = images_.answer(request))
        around.post([&around, route, bytes = std::move(*answer)] { around.send(route, bytes); });
    } catch (const replication::ReplicaError& error) {
      // The copy asks again, and the broker has its own way with a disk that fails.
      log_of(LogArea::kCluster).warn("a copy gets no answer: {}", error.what());
    }
  });
}

replication::Status CopySource::status() {
  replication::Status status;
  loops_.call([&] { feed_.add_status(&status.peers); });
  return status;
}

}  // namespace leveret::server
