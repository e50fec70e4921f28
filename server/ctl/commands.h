#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/ctl/table.h"

namespace leveret::ctl {

struct Command {
  // The name and its arguments; one in brackets may be missing, and with dots be repeated.
  std::string_view usage;
  std::string_view announcement;  // see Invocation::announce()
  std::function<void(const Invocation&)> run;
};
using Commands = std::vector<Command>;

// Each is the table at the end of the file of that name.
Commands change_commands();
Commands list_commands();
Commands node_commands();

// The whole program; returns its exit code.
int run_command_line(const std::vector<std::string>& arguments);

}  // namespace leveret::ctl
