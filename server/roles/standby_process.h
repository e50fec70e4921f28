#pragma once

#include <string>

#include "config/settings.h"
#include "protocol/base/clock.h"
#include "server/broker.h"
#include "server/runtime/process/signals.h"

namespace leveret::server {

// The process of `leveret --follow`. Runs until a signal or a failure, and returns the exit code.
// The data directory must be locked. Throws std::runtime_error.
int run_standby(const config::Configuration& configuration, const ConfigurationSource& file,
                const config::PeerAddress& source, const Clock& clock, Signals& signals);

}  // namespace leveret::server
