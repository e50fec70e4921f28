#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/table.h"

namespace leveret::ctl {

struct Command {
  // The name and its arguments; one in brackets may be missing, and with dots be repeated.
  std::string_view usage;
  std::string_view announcement;  // see Invocation::announce()
  std::function<void(const Invocation&)> run;
};
using Commands = std::vector<Command>;

// Each is the table at the end of the file of that name.
Commands backup_commands();
Commands change_commands();
Commands cluster_commands();
Commands eval_commands();
Commands list_commands();
Commands message_commands();
Commands node_commands();
Commands status_commands();
Commands top_commands();
Commands completion_commands();
// Those of all these tables, by name.
std::map<std::string_view, Command> all_commands();
// What the name rabbitmq-plugins has in their place.
Commands plugin_commands();

// The whole program, under the name that it was called by; returns its exit code.
int run_command_line(std::string_view program, const std::vector<std::string>& arguments);

}  // namespace leveret::ctl
