#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/ctl/invocation.h"

namespace leveret::ctl {

// A column is "head=path", or just the path of a field, such as "queue.name".
using Columns = std::vector<std::string>;

// A field as a table shows it: without anything that would steer a terminal.
std::string cell_text(const JsonFields& row, std::string_view path);

// In the format that the command line asks for.
void print_table(const Invocation& call, const Columns& columns, const Rows& rows);

}  // namespace leveret::ctl
