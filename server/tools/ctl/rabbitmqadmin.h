#pragma once

#include <string>
#include <vector>

namespace leveret::ctl {

// The program under the name rabbitmqadmin, with that one's syntax; returns the exit code, 0 or 1.
int run_rabbitmqadmin(const std::vector<std::string>& arguments);

}  // namespace leveret::ctl
