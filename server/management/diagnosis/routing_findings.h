#pragma once

#include <vector>

#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/history.h"

namespace leveret::server {

// Adds the findings for the RoutingProblems of an exchange, except for its costly rule.
// REQUIRES: it has problems, and its losses are the last of `all`. They get the name of a missing
// alternate exchange.
void add_routing_findings(std::vector<Finding>& all, const ListedExchange& row, MonotonicMs now);
// Adds the findings for consumers whose rules could not read a message.
void add_consumer_rule_findings(std::vector<Finding>& all, const QueueRow& row, MonotonicMs now);

}  // namespace leveret::server
