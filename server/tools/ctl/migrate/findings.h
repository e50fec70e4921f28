#pragma once

#include <string>
#include <vector>

namespace leveret::ctl::migration {

// Sentences for the user.
struct Findings {
  std::vector<std::string> notes;     // the migration goes on
  std::vector<std::string> problems;  // something cannot be carried over; --force accepts that
};

}  // namespace leveret::ctl::migration
