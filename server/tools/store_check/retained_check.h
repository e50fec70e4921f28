#pragma once

#include <string>

#include "server/core/retained/retained_message.h"
#include "server/tools/store_check/database_copy.h"

// Checks and repairs the retained messages in a data directory that no broker uses. Both functions
// throw std::exception if a copy cannot be written.
namespace leveret::server {

struct RetainedCheck : DatabaseCheck {
  RetainedUsage usage;  // of the intact messages
};

// Changes nothing in the directory.
RetainedCheck check_retained(const std::string& directory);

// Writes the intact messages into a new file, and renames the old one to retained.db.damaged-TIME.
// Returns a sentence for the report.
std::string repair_retained(const std::string& directory);

}  // namespace leveret::server
