#pragma once

#include <map>
#include <string>

#include "server/core/counters/flow_counts.h"
#include "server/management/statistics/stats_snapshot.h"

// The complete FlowCounts of an object, including those that follow from its other counts.

namespace leveret::server {

Counts flow_of(const ListedExchange& exchange);
// Only the losses, so that a queue which has lost nothing needs no history for them.
Counts losses_of(const QueueRow& queue);
// For each vhost, the sum over its current exchanges and queues.
std::map<std::string, Counts> flows_by_vhost(const StatsSnapshot& stats);
// For the whole broker. The counts of queues include the deleted ones.
Counts total_flow(const StatsSnapshot& stats);

}  // namespace leveret::server
