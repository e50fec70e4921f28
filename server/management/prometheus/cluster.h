#pragma once

#include "server/ha/replication/status.h"
#include "server/management/prometheus/exposition.h"

namespace leveret::server {

// Writes the replication metrics. Followers and warm standbys have no other metrics.
void write_cluster_metrics(Exposition& out, const replication::Status& status);

}  // namespace leveret::server
