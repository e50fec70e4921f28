#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace leveret::ctl {

// Runs leveretctl and returns its exit code. `program` is the name that it was started under. That
// name selects the syntax and the output formats of one of RabbitMQ's tools.
int run_command_line(std::string_view program, const std::vector<std::string>& arguments);

}  // namespace leveret::ctl
