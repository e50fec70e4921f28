#pragma once

#include "server/core/counters/flow_counts.h"
#include "server/management/statistics/stats_snapshot.h"

// The complete FlowCounts of an object, including those that follow from its other counts.

namespace leveret::server {

// `counted` may be null.
Counts flow_of(const Counts& of_exchange, const ExchangeFlow* counted);
Counts flow_of(const ListedExchange& exchange);
// Only the losses, so that a queue which has lost nothing needs no history for them.
Counts losses_of(const QueueRow& queue);

}  // namespace leveret::server
