#pragma once

#include "server/ha/replication/status.h"
#include "server/management/prometheus/exposition.h"

namespace leveret::server {

// All that a follower or a warm copy has to show, and a part of what a broker has.
void write_cluster_metrics(Exposition& out, const replication::Status& status);

}  // namespace leveret::server
