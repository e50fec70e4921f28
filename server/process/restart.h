#pragma once

#include <string>
#include <vector>

namespace leveret::server {

// Makes this process a fresh run of its program, with the same id and standard files. Any thread.
// Returns only if that fails, with the reason.
std::string execute_anew(std::vector<std::string> arguments);

}  // namespace leveret::server
