#pragma once

#include "server/management/prometheus/exposition.h"
#include "server/management/statistics/census.h"

namespace leveret::server {

// The metrics of queues, exchanges, connections and channels: one by one, or their sums.
void write_object_metrics(Exposition& out, Node& node, const Census& census);

}  // namespace leveret::server
