#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "server/ha/cluster/cluster_disk.h"
#include "server/ha/cluster/node_context.h"
#include "server/ha/replication/remote_clock.h"

namespace leveret::cluster {

// The clock of the leader's broker. Its wall time is the cluster's time, so a change of leader
// changes no age: not of a message, a stream's segment, a retained message or a subscription.
//
// Followers copy that time from the leader's status, and a new leader continues it. A leader moves
// it only if a majority of the clocks are ahead of it, or a majority are behind. Its broker sees
// that as a step of the wall clock. A machine whose own clock is close enough uses that instead.
//
// Any thread may call the functions of Clock. Only the replica's thread calls the others.
class ClusterClock final : public Clock {
 public:
  // Blocks.
  explicit ClusterClock(NodeContext& node) : node_(node), own_(node.env.clock), lead_(node.env) {}

  MonotonicMs now_ms() const override { return own_.now_ms(); }
  std::int64_t now_us() const override { return own_.now_us(); }
  // REQUIRES: prepare_to_lead() has succeeded.
  std::int64_t wall_ms() const override;

  // For a founder with a single broker's data, whose times come from this machine's clock.
  void continue_own_time() { set(own_.wall_ms() - lead_.stored_ms(), now_ms()); }
  // Chooses a time if no running node knows it. Returns false until a majority has sent its status.
  // REQUIRES: the node has a Consensus.
  bool prepare_to_lead();
  // `broker_disk` is null unless this node's broker serves.
  void tick(ClusterDisk* broker_disk);

 private:
  // What the clocks of the reachable voters show, in ascending order.
  std::vector<std::int64_t> readings(bool with_wrong_clocks) const;
  std::int64_t nearest_to_majority(std::int64_t time) const;
  void copy_from_peers();
  void steer(ClusterDisk& broker_disk);
  void remember();
  void set(std::int64_t time, MonotonicMs now);

  NodeContext& node_;
  const Clock& own_;
  replication::ClockLead lead_;
  bool is_skewed_ = false;  // this machine's clock is not close enough
  std::optional<MonotonicMs> step_waits_since_;
  std::atomic<std::int64_t> offset_{0};  // of wall_ms() from the monotonic clock
};

}  // namespace leveret::cluster
