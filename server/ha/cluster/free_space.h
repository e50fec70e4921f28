#pragma once

#include <cstdint>

#include "server/ha/cluster/node_context.h"

// The rules for nodes that are short of disk space. Publishers are blocked only if the leader is
// short, or if the other voters are no majority. Otherwise a follower fills up, and then pauses.

namespace leveret::cluster {

// True if a broker on that other node, or on this one, would block its publishers.
bool has_disk_alarm(const NodeContext& node, const StatusHeartbeat& heard);
bool has_disk_alarm(const NodeContext& node);

// The remaining functions require that the node has a Consensus.

// The free space that enough followers have to form a majority with this leader.
std::uint64_t free_bytes_of_majority(const NodeContext& node);
// True if this leader has a disk alarm, while a majority has clearly more space. A handover
// disconnects all clients, which is not worth it if the backlog is about to fill the other disks.
bool is_short_of_space_alone(const NodeContext& node);
// Logs the followers that have a disk alarm.
void warn_about_full_followers(NodeContext& node);
// False if the cluster would stall without this node. It must then use its last bytes, because
// consumers can free space only while entries are committed.
bool may_pause_when_full(const NodeContext& node);

}  // namespace leveret::cluster
