#pragma once

#include "server/management/prometheus/exposition.h"
#include "server/management/statistics/totals.h"

namespace leveret::server {

// Writes the metrics of queues, exchanges, connections and channels, per object or as sums.
void write_object_metrics(Exposition& out, BrokerContext& node, const BrokerTotals& stats);

}  // namespace leveret::server
