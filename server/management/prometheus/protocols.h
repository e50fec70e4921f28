#pragma once

#include <string_view>

#include "server/management/prometheus/exposition.h"
#include "server/management/statistics/totals.h"

// The metrics that have a sample for each protocol with a listener. These functions may block.

namespace leveret::server {

// The publishers and consumers of the open connections.
void write_clients_by_protocol(Exposition& out, const BrokerContext& node,
                               const BrokerTotals& stats);
// What clients have published, up to the last BrokerTotals.
void write_publishes_by_protocol(Exposition& out, BrokerContext& node);

// The label `protocol` of what queues count, because a queue does not know its consumers' protocol.
std::string_view delivery_protocol_label(const BrokerContext& node);

}  // namespace leveret::server
