#pragma once

#include <functional>
#include <vector>

#include "server/links/shovels/shovels.h"
#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/history.h"

// What needs attention. Findings point into what they were made from.

namespace leveret::server {

// Why publishers are paused, if they are.
std::vector<Finding> alarm_findings(const Node& node, const NodeState& state);
// Everything, worst first. Of the clients only those count for whose user sees() is true.
std::vector<Finding> all_findings(const Node& node, const Census& census, const History& history,
                                  Shovels& shovels,
                                  const std::function<bool(const std::string&)>& sees);

}  // namespace leveret::server
