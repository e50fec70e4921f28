#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "queue/store/record_reader.h"

namespace leveret::server {

struct DefinitionsCheck {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::vector<queue::store::Damage> damages;
  // Durable queues by store id: virtual host and name.
  std::map<std::uint64_t, std::pair<std::string, std::string>> queues;
  std::string refusal;  // why they cannot be read, which is no damage; "": they can
};

// Reads both copies of the definitions of a directory that nobody uses, and changes nothing in it:
// looks at copies in the system's directory for temporary files.
DefinitionsCheck check_definitions(const std::string& directory);

}  // namespace leveret::server
