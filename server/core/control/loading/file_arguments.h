#pragma once

#include "server/core/control/control.h"

// Changes the arguments of the file's queues and exchanges in place, and lets clients declare the
// file's present and earlier ones. For the control loop.

namespace leveret::server {

// These two store the arguments of the objects in the state Drift::State::kArguments. Those of
// queues take effect with the next PolicySweep, so a limit can move between a policy and an
// argument without a gap.
void change_queue_arguments(Control& control, const config::Definitions& objects);
// REQUIRES: control.policies has the new policies.
void change_exchange_arguments(Control& control, const config::Definitions& objects);

// Before those changes: returns AppliedState::other_exchange_arguments for the new file.
std::vector<config::ExchangeDefinition> other_exchange_arguments(const Control& control,
                                                                 const config::AppliedState& last,
                                                                 const config::Definitions& file);
// The same for AppliedState::queue_arguments. It has only queues with more than one set.
std::vector<config::QueueDefinition> known_queue_arguments(const Control& control,
                                                           const config::Configuration& last,
                                                           const config::Definitions& file);
// After apply_configuration(): makes the file the origin of its queues and exchanges, and notes its
// arguments that are not in force.
void note_file_declarations(Control& control, const config::Configuration& configuration);

}  // namespace leveret::server
