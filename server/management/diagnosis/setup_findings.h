#pragma once

#include <vector>

#include "server/links/shovels/shovels.h"
#include "server/management/diagnosis/finding.h"
#include "server/management/diagnosis/suspects.h"

namespace leveret::server {

// Adds findings about ports, policies, subscriptions and links that probably do not work as their
// author meant, although the author got no error. For a worker thread: it may wait for the control
// loop.
void add_setup_findings(std::vector<Finding>& all, const BrokerContext& node, const Suspects& stats,
                        Shovels& shovels);

}  // namespace leveret::server
