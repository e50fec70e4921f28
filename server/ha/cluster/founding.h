#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "config/cluster_settings.h"
#include "server/ha/cluster/peer_table.h"
#include "server/ha/replication/files.h"

// The first start of a cluster, and its recovery from a single node.

namespace leveret::cluster {

// Returns the first members if this node must found the cluster now. `own` is this node's status.
//
// Every configured node must be reachable, and none may belong to a cluster. So nodes that have
// lost their disks never found a second cluster next to a survivor. The founder is the node with a
// single broker's data, or else the first node by name.
std::optional<Members> first_members(const StatusHeartbeat& own, PeerTable& peers);

// The following functions block, and throw replication::ReplicaError.

// Makes the files of the directory the first state of a new cluster.
void found_cluster(replication::Disk& disk, const Members& members,
                   const std::function<std::uint64_t()>& random);

// Applies the entire log of a stopped node, and turns its directory into that of a single broker.
// With `settings`, the node then becomes the only member of a new cluster, which does not accept
// the former members' data. Returns a report for the operator.
std::string recover_from(replication::Disk& disk,
                         const std::optional<config::ClusterSettings>& settings,
                         const std::function<std::uint64_t()>& random);

}  // namespace leveret::cluster
