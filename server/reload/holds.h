#pragma once

#include <set>
#include <vector>

#include "server/reload/loss_predictor.h"

// Takes the changes out of a plan that would drop waiting messages. For the control loop, which
// need not be running.

namespace leveret::server {

// Holds back each of `dangers`. Waiting messages keep their deadlines, except in `retimed` queues.
void hold_back(const Control& control, const config::Configuration& last, const Backlogs& backlogs,
               const Forecast& forecast, const std::vector<Danger>& dangers,
               const std::set<PlanName>& retimed, FilePlan* plan);

// An upgrade must not apply arguments that an earlier release has left unapplied, if they can drop
// messages. Release 0.3.0 changed those of queues only at a reload, and 0.4.0 never those of
// exchanges. Call it before the losses are predicted.
void hold_arguments_from_before_upgrade(const Control& control, const config::Configuration& last,
                                        FilePlan* plan);

// At a start, before the stored queues are loaded: takes the limits from those whose stored
// arguments may not be all that is in effect, until the plan is applied.
void suspend_stored_limits(Control& control, const config::StoredDefinitions& stored,
                           const config::Configuration& last, const config::Configuration& fresh);

}  // namespace leveret::server
