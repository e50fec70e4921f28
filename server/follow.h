#pragma once

#include <string>

#include "config/settings.h"
#include "protocol/base/clock.h"
#include "server/process/signals.h"

// The process of `leveret --follow`, and the start that ends it. The data directory is locked; both
// throw std::runtime_error.

namespace leveret::server {

// Runs until a signal or a failure; returns the exit code.
int follow(const config::Settings& settings, const config::PeerAddress& source, const Clock& clock,
           Signals& signals);

// Before a single broker starts: makes a warm copy its own, and refuses the directory of a node.
void take_over_copy(const std::string& data_dir);

}  // namespace leveret::server
