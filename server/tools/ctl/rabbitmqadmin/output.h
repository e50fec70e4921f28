#pragma once

#include <string>

#include "server/tools/ctl/rabbitmqadmin/options.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {

// Prints an answer of the API, a list or one object, in the format that the options ask for.
// Without columns, it prints all fields down to --depth.
void print_admin_answer(const AdminOptions& options, const std::string& json, Columns columns);

}  // namespace leveret::ctl
