#pragma once

#include <vector>

#include "server/core/clients/holders.h"
#include "server/links/federation/federation.h"
#include "server/links/shovels/shovels.h"
#include "server/management/diagnosis/finding.h"
#include "server/management/diagnosis/suspects.h"
#include "server/management/statistics/history.h"

// Finds the problems that need an operator's attention. A finding refers to the arguments that it
// was made from, so those must outlive it.

namespace leveret::server {

// Returns the alarms that block publishers.
std::vector<Finding> alarm_findings(const BrokerContext& node, const NodeState& state,
                                    const Viewer& viewer);
// Returns the findings about one exchange, worst first.
std::vector<Finding> exchange_findings(const BrokerContext& node, const ListedExchange& exchange,
                                       const History& history);
// Returns all findings: alarms, then lost messages, then the others by severity. It considers only
// the clients that the viewer sees.
std::vector<Finding> all_findings(const BrokerContext& node, const Suspects& stats,
                                  const History& history, Shovels& shovels, Federation& federation,
                                  const Viewer& viewer);

}  // namespace leveret::server
