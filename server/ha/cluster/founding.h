#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "config/cluster_settings.h"
#include "server/ha/cluster/peer_table.h"
#include "server/ha/replication/files.h"

// How a cluster begins, and how one begins again from a single node.

namespace leveret::cluster {

// The first members, if this node is the one to found the cluster now. That takes all nodes of the
// configuration, none of which is in a cluster yet: so nodes that have lost their disks never found
// a second one beside a survivor. The founder is the one with a single broker's data, else the
// first by name. `own`: this node's beacon.
std::optional<Members> first_members(const StatusHeartbeat& own, PeerTable& peers);

// The rest blocks, and throws replication::ReplicaError.

// Makes the files of the directory the first state of a new cluster.
void found_cluster(replication::Disk& disk, const Members& members,
                   const std::function<std::uint64_t()>& random);

// For a node that does not run: applies all entries that it has, and leaves the directory of a
// single broker. With the section `cluster` it is then the only member of a new cluster, to which
// the former ones are strangers. Returns what the operator has to know.
std::string recover_from(replication::Disk& disk,
                         const std::optional<config::ClusterSettings>& settings,
                         const std::function<std::uint64_t()>& random);

}  // namespace leveret::cluster
