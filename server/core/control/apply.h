#pragma once

#include "server/core/control/control.h"

namespace leveret::server {

// Brings a configuration into force, at start and on every reload. Objects that exist with other
// properties are kept and reported.
void apply_configuration(Control& control, const config::Configuration& configuration);

// Gives every exchange and queue what control.policies make of it.
void apply_policies(Control& control);
// The same for the exchanges and queues that one policy can apply to, after it has come or gone.
// For a pattern that begins with ^ and literal text, only names with that prefix are visited.
void apply_policies_matching(Control& control, const config::PolicyDefinition& policy);

}  // namespace leveret::server
