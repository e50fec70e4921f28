#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "server/broker.h"
#include "server/ha/network/peer_loops.h"
#include "server/ha/replication/database_on_disk.h"
#include "server/ha/replication/snapshot_source.h"
#include "server/ha/replication/standby_tracker.h"
#include "server/ha/replication/tapped_disk.h"

namespace leveret::server {

// Serves the warm standbys of a single broker, on the port that the section `replication` sets. It
// is created before the broker, and outlives it.
class StandbySource {
 public:
  // `disk` is the data directory, and must outlive this object. Throws std::runtime_error.
  StandbySource(const config::Settings& settings, const Clock& clock, queue::store::Disk& disk);
  // Waits up to two seconds for the standbys to pull the broker's last changes.
  ~StandbySource();

  Replication for_broker();
  // Must be called when the broker has started. Standbys get no answer before that, because the
  // start may find that data was lost.
  void begin_serving();

 private:
  void note_loss();
  void receive(const std::string& route, std::string_view message);
  replication::Status status();

  PeerLoops loops_;
  replication::Backlog backlog_;
  replication::TappedDisk disk_;
  replication::DatabaseOnDisk database_;
  replication::SnapshotSource snapshots_;
  replication::StandbyTracker standbys_;
  std::atomic<MonotonicMs> alone_from_{INT64_MAX};  // unless a standby pulls before
  std::atomic<bool> is_serving_{false};
  std::atomic<bool> has_lost_data_{false};
};

}  // namespace leveret::server
