#pragma once

#include <string>
#include <string_view>
#include <vector>

// rabbitmqadmin v1 is RabbitMQ's Python script: `declare queue name=jobs`. v2 is its successor:
// `queues declare --name jobs`. The functions that run a command line throw Failure.

namespace leveret::ctl {

// False for a command line that is valid in both, such as `list queues`. Its output stays v1's.
bool is_admin_v2(const std::vector<std::string>& arguments);

void run_admin_v1(const std::vector<std::string>& arguments);
void run_admin_v2(const std::vector<std::string>& arguments);

// Lists the v2 commands that have a name beginning with `prefix`.
void print_admin_v2_help(std::string_view prefix);

}  // namespace leveret::ctl
