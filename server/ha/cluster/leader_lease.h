#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "server/ha/cluster/node_context.h"

namespace leveret::cluster {

// The time until which no other node can be elected. The broker delivers only within the lease.
//
// A follower votes for no other node within an election timeout after it has heard the leader. Its
// status echoes the leader's own timestamp of that moment. So answers that have waited in a socket
// while the leader's process was paused do not extend the lease.
class LeaderLease {
 public:
  explicit LeaderLease(const NodeContext& node) : node_(node) {}

  // REQUIRES: the status is from the term in which this node leads.
  void note_echo(const StatusHeartbeat& heard);
  // Recomputes until(). REQUIRES: this node is the leader.
  void extend();
  // Any thread may read the value.
  const std::atomic<MonotonicMs>& until() const { return until_; }

 private:
  const NodeContext& node_;
  // By member id: the latest time at which that member is known to have followed this leader.
  std::map<std::uint64_t, MonotonicMs> followed_at_;
  std::atomic<MonotonicMs> until_{0};
};

}  // namespace leveret::cluster
