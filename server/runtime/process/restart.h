#pragma once

#include <string>
#include <vector>

namespace leveret::server {

// A descriptor that stays open in the next run, which finds its number in the environment.
struct InheritedDescriptor {
  std::string variable;
  int descriptor = -1;  // -1: none, and the variable is removed
};

// Makes this process a fresh run of its program, with the same id and standard files. Any thread.
// Returns only if that fails, with the reason.
std::string execute_anew(std::vector<std::string> arguments, const InheritedDescriptor& inherited);

}  // namespace leveret::server
