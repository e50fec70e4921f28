#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace leveret::server {

// Descriptors that stay open in the next run, which finds their numbers in the environment.
struct InheritedDescriptors {
  std::string variable;
  std::vector<int> descriptors;  // Without a valid one, the variable is removed.
};

// Makes this process a fresh run of its program, with the same id and standard files. Any thread.
// Returns only if that fails, with the reason.
std::string execute_anew(std::vector<std::string> arguments,
                         const std::vector<InheritedDescriptors>& inherited);

// The time since the process was created, across execute_anew(). 0: it is not known.
std::int64_t process_age_ms();

}  // namespace leveret::server
