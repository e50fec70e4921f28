#pragma once

#include <string>

#include "server/ha/cluster/node_context.h"
#include "server/ha/replication/standby_tracker.h"

namespace leveret::cluster {

// Sends log entries to the warm standbys that follow this node. They get only applied entries,
// because a later leader can never replace those.
class StandbyFeed {
 public:
  explicit StandbyFeed(const NodeContext& node) : node_(node), tracker_(node.env.clock) {}

  // Calls reply() after the entries have been read from the disk.
  void answer(const std::string& route, const replication::Pull& pull,
              replication::Replica::Reply reply);
  const replication::StandbyTracker& tracker() const { return tracker_; }

 private:
  const NodeContext& node_;
  replication::StandbyTracker tracker_;
};

}  // namespace leveret::cluster
