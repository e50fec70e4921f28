#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/tools/ctl/rabbitmqadmin/request.h"

// The table of rabbitmqadmin v2's commands.

namespace leveret::ctl {

struct AdminV2Command;

// A parsed v2 command line.
struct AdminV2Call {
  const AdminV2Command& command;
  AdminOptions options;  // the global options
  // The command's options, with underscores for dashes, and "vhost". A flag has the value "true".
  AdminArguments arguments;
  bool with_borders = true;
};

// Sends the command's request with its arguments, and prints the answer if the command has columns.
void run_admin_v2_request(AdminV2Call call);

struct AdminV2Command {
  std::string_view names;  // two words each, separated by '|'
  const char* method;
  std::string_view path;  // see admin_path()
  // Separated by spaces. "name!" is required, "name=text" has a default, and "name?" is a flag.
  std::string_view options = {};
  std::string_view columns = {};  // in the format of table.h, separated by spaces
  void (*run)(AdminV2Call) = run_admin_v2_request;
};

std::span<const AdminV2Command> admin_v2_commands();

}  // namespace leveret::ctl
