#pragma once

#include "server/ha/replication/status.h"
#include "server/management/prometheus/exposition.h"
#include "server/management/statistics/reloads.h"

namespace leveret::server {

// Followers and warm standbys have these metrics too.
void write_cluster_metrics(Exposition& out, const replication::Status& status);
void write_reload_metrics(Exposition& out, const ReloadStatus& status);

}  // namespace leveret::server
