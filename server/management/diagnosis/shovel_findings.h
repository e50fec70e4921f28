#pragma once

#include <vector>

#include "server/links/shovels/shovels.h"
#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/stats_snapshot.h"

namespace leveret::server {

// Adds a finding for each queue with messages whose shovel is stopped, or no longer defined.
void add_shovel_backlogs(std::vector<Finding>& all, const config::Catalog& catalog,
                         const QueueRows& queues, Shovels& shovels);

}  // namespace leveret::server
