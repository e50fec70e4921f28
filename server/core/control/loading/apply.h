#pragma once

#include "server/core/control/control.h"

namespace leveret::server {

// Brings a configuration into force, at start and on every reload. Objects that exist with other
// properties are kept and reported. The caller has updated control.policies, and runs
// control.sweep afterwards.
void apply_configuration(Control& control, const config::Configuration& configuration);

}  // namespace leveret::server
