#pragma once

#include <string>

#include "config/settings.h"
#include "server/runtime/process/recent_lines.h"

namespace leveret::server {

// From now on the log goes to standard output, from level info on. Once, before any other thread
// logs. An exception that escapes on any thread is then logged before the process aborts.
void start_logging();
// Throws std::runtime_error when the file cannot be opened.
void set_up_logging(const config::LogSettings& settings);

// Any thread, later.

void set_log_levels(const config::LogSettings& settings);
// The log's file may have been renamed: what is logged from now on goes to the one of its name.
void reopen_log();
// The same, but blocks until it is done. Returns why it has failed, or an empty string.
std::string reopen_log_and_wait();
// Waits until all that was logged is written, but not for ever.
void flush_log();

// See RecentLines. Any thread.
std::deque<LogLine> recent_log();

}  // namespace leveret::server
