#pragma once

#include "server/reload/plan.h"

// Makes the plan for each way of applying a file. All of them take the same steps: plan_file()
// plans the whole file, the LossPredictor finds its dangers, and hold_back() takes out those
// without consent.

namespace leveret::server {

class Shovels;

struct PlanTerms {
  bool allows_loss = false;
  // The reload command. It refuses a new change that would drop messages at once.
  bool is_command = false;
  // SIGHUP has always applied changed policies, so it consents to those that are not held back yet.
  bool applies_policies = false;
};

// Before the control loop runs. *report gets the changes.
FilePlan plan_start(const Control& control, config::Configuration last, const config::Catalog& made,
                    const config::Configuration& fresh, const Backlogs& backlogs,
                    ReloadReport* report);

// For a thread that may block. `report` may be null. If the command must refuse the plan, nothing
// is held back, and report->lost is not 0.
FilePlan plan_reload(BrokerContext& node, const History& history, Shovels& shovels,
                     const config::Configuration& last, const config::Configuration& fresh,
                     const PlanTerms& terms, ReloadReport* report);

}  // namespace leveret::server
