#pragma once

#include <spdlog/spdlog.h>

#include "config/settings.h"

namespace leveret::server {

using config::LogArea;

// The log of one area, which may have a level of its own. What belongs to none goes to spdlog's
// default logger. Any thread.
spdlog::logger& log_of(LogArea area);

}  // namespace leveret::server
