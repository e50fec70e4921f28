#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "server/broker.h"
#include "server/ha/network/peer_loops.h"
#include "server/ha/replication/database_on_disk.h"
#include "server/ha/replication/feed.h"
#include "server/ha/replication/image_source.h"
#include "server/ha/replication/tapped_disk.h"

namespace leveret::server {

// What the section `replication` adds to a single broker: the port at which warm copies follow it.
// It is made before the broker, and outlives it.
class CopySource {
 public:
  // `disk`: of the data directory; it must outlive this object. Throws std::runtime_error.
  CopySource(const config::Settings& settings, const Clock& clock, queue::store::Disk& disk);
  // Gives the copies a moment to get the broker's last changes.
  ~CopySource();

  Replication for_broker();
  // The broker has started. Copies get no answer before, because the start may find lost data.
  void begin_serving() { serves_ = true; }

 private:
  void note_loss();
  void receive(const std::string& route, std::string_view message);
  replication::Status status();

  PeerLoops loops_;
  replication::Backlog backlog_;
  replication::TappedDisk disk_;
  replication::DatabaseOnDisk database_;
  replication::ImageSource images_;
  replication::Feed feed_;
  std::atomic<bool> serves_{false};
  std::atomic<bool> has_lost_data_{false};
};

}  // namespace leveret::server
