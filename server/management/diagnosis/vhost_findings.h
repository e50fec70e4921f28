#pragma once

#include <vector>

#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/broker_context.h"

namespace leveret::server {

// Adds a finding for each vhost that has reached its limit max_bytes. Call it from a thread that
// may block.
void add_full_vhost_findings(std::vector<Finding>& all, const BrokerContext& node);

}  // namespace leveret::server
