#pragma once

#include <vector>

#include "server/reload/plan.h"

namespace leveret::server {

// Adds what the plan does to the definitions. It leaves out FilePlan::held, and those of
// FilePlan::left that are among `left_before`. For the control loop, which need not be running.
void report_changes(const Control& control, const config::Configuration& last, const FilePlan& plan,
                    const std::vector<LeftObject>& left_before, ReloadReport* report);

// Adds the clients that lose access or would be blocked. For a thread that may block.
void report_clients(BrokerContext& node, const FilePlan& plan, const QueueRows& queues,
                    ReloadReport* report);

// `way` begins each line, such as "reload". Changes that are held back have their own lines.
void log_plan(std::string_view way, const ReloadReport& report);

}  // namespace leveret::server
