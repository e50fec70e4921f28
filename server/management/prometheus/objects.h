#pragma once

#include "server/management/prometheus/exposition.h"
#include "server/management/statistics/stats_snapshot.h"

namespace leveret::server {

// Writes the metrics of queues, exchanges, connections and channels, per object or as sums.
void write_object_metrics(Exposition& out, BrokerContext& node, const StatsSnapshot& stats);

}  // namespace leveret::server
