#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "server/tools/store_check/database_copy.h"

namespace leveret::server {

struct DefinitionsCheck : DatabaseCheck {
  // Durable queues by store id: virtual host and name.
  std::map<std::uint64_t, std::pair<std::string, std::string>> queues;
};

// Reads both copies of the definitions of a directory that nobody uses, and changes nothing in it:
// looks at copies in the system's directory for temporary files.
DefinitionsCheck check_definitions(const std::string& directory);

}  // namespace leveret::server
