#pragma once

#include <string>
#include <vector>

#include "server/core/clients/holders.h"
#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/stats_snapshot.h"

// Findings about memory, disk space and the limits of vhosts. Call these functions from a thread
// that may block.
namespace leveret::server {

// Returns the sentences that name the largest holders and say what to do. They begin with a space.
std::string holders_text(const BrokerContext& node, Resource resource, const Viewer& viewer);

// Adds a finding for each limit or ceiling that keeps a vhost from getting more objects.
void add_vhost_limit_findings(std::vector<Finding>& all, const BrokerContext& node);

}  // namespace leveret::server
