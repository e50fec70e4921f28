#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {

// A column is "head=path", or just the path of a field, such as "queue.name". In a table of
// rabbitmqctl's format, the column "arguments" is an Erlang term and the column "value" is JSON.
using Columns = std::vector<std::string>;

// Lines of cells; the first has the heads.
using Grid = std::vector<std::vector<std::string>>;
Grid grid_of(const Columns& columns, const Rows& rows);
// Pads the cells of each column to one width, and returns the widths.
std::vector<std::size_t> align(Grid& grid, bool centre_heads = false);

// Without anything that would steer a terminal.
std::string printable(std::string_view text);
// A field as a table shows it, printable.
std::string cell_text(const JsonFields& row, std::string_view path);

// A field as JSON text.
std::string cell_json(const JsonFields& row, std::string_view path);

// In the format that the command line asks for.
void print_table(const Invocation& call, const Columns& columns, const Rows& rows);

}  // namespace leveret::ctl
