#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "config/cluster_settings.h"
#include "server/ha/cluster/consensus.h"
#include "server/ha/cluster/peer_table.h"

namespace leveret::cluster {

// The state that the components of one Node share. Only the replica's thread uses it.
struct NodeContext {
  // Opens the replica. Blocks, and throws replication::ReplicaError.
  NodeContext(const replication::Environment& environment, config::ClusterSettings node_settings,
              replication::Replica::Events events)
      : env(environment),
        settings(std::move(node_settings)),
        replica(env, std::move(events)),
        peers(env.clock, 2 * settings.election_timeout_ms),
        preferred(settings.preferred) {}

  MonotonicMs now() const { return env.clock.now_ms(); }
  // Does not wait for the disk.
  void store_hard_state() {
    replica.log().add_job([&disk = env.disk, state = hard_state] { state.write(disk); });
    replica.log().flush([] {});
  }
  // Returns 0 while this node belongs to no cluster.
  std::uint64_t cluster_id() const { return replica.applied().cluster_id; }
  // See ClusterClock. Empty until this node has heard it from another one, or leads.
  std::optional<std::int64_t> cluster_time() const {
    return time_offset_ms ? std::optional(now() + *time_offset_ms) : std::nullopt;
  }
  std::string own_address() const { return settings.nodes.at(settings.node).text(); }
  // Where that other member is reached. A new address is used before the log has it, because no
  // entry can be committed after a majority has moved.
  const std::string& address_of(const Member& member) const {
    const Peer* peer = peers.last_of(member.id);
    return peer != nullptr && peer->is_address_confirmed ? peer->status.self.address
                                                         : member.address;
  }
  std::string target_of(const Member& member) const { return member.target_at(address_of(member)); }
  // Uses the member's address in this node's configuration, or else the stored one.
  std::string configured_target_of(const Member& member) const {
    const auto at = settings.nodes.find(member.name);
    return member.target_at(at == settings.nodes.end() ? member.address : at->second.text());
  }
  // Returns null if this node is the leader, knows no leader, or does not hear it.
  const Peer* leader_peer() const {
    const Peer* peer = consensus ? peers.find(consensus->state().leader) : nullptr;
    return peer != nullptr && peer->status.is_leader ? peer : nullptr;
  }
  // Such a node can copy the files, but would exit as the leader.
  bool is_too_old(const StatusHeartbeat& heard) const {
    return heard.readable_format < needed_format;
  }
  // True if a data file is corrupt, or if the files differ from what the log has written.
  bool has_bad_files() const {
    return !hard_state.damaged.empty() || !replica.difference().empty();
  }
  // True if joining a cluster would overwrite a single broker's data. A member whose checkpoint was
  // deleted also has data files, but its log shows that they came from the cluster.
  bool has_own_data() const { return has_data && !replica.log().lost(); }

  const replication::Environment& env;
  const config::ClusterSettings settings;
  replication::Replica replica;
  HardState hard_state;
  PeerTable peers;
  // Null before the node has joined a cluster, while it switches to a snapshot, and after stop().
  std::unique_ptr<Consensus> consensus;
  std::string preferred;            // the current value of cluster.prefer
  std::uint64_t disk_limit = 0;     // the current value of limits.disk_free_limit, in bytes
  std::uint32_t needed_format = 0;  // of the store, from the last leader; 0: none has reported it
  std::uint32_t store_format = 1, known_format = 1;  // of this node; see StatusHeartbeat
  std::optional<std::int64_t> time_offset_ms;        // of cluster_time() from now()
  bool is_own_address_confirmed = false;  // another node has reached this one at own_address()
  bool joins_by_itself = false;           // see StatusHeartbeat
  bool has_data = false;  // the directory has data files, and the node has not joined a cluster
};

}  // namespace leveret::cluster
