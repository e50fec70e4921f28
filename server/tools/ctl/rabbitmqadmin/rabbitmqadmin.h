#pragma once

#include <string>
#include <vector>

namespace leveret::ctl {

// Runs a command line of rabbitmqadmin, in the syntax of v1 or v2. Returns the exit code, 0 or 1.
int run_rabbitmqadmin(const std::vector<std::string>& arguments);

}  // namespace leveret::ctl
