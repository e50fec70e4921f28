#pragma once

#include "server/ha/cluster/node_context.h"
#include "server/ha/replication/status.h"

namespace leveret::cluster {

// Describes the cluster for the operator, as this node sees it. `own` is this node's current status
// heartbeat. The caller fills in `serving` and `leader_changes`, and adds the warm standbys.
replication::Status make_status_report(const NodeContext& node, const StatusHeartbeat& own);

}  // namespace leveret::cluster
