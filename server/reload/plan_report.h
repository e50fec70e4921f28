#pragma once

#include "server/reload/plan.h"

namespace leveret::server {

class Shovels;

// Adds to *report what the plan does to the broker's definitions, clients and messages. It leaves
// out FilePlan::held. For a thread that may block.
void report_plan(BrokerContext& node, Shovels& shovels, const FilePlan& plan,
                 const QueueRows& queues, ReloadReport* report);

}  // namespace leveret::server
