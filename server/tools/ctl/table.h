#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/invocation.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {

// A column is "header=path", or only the path of a field, such as "queue.name". In a table of
// rabbitmqctl's format, the column "arguments" is an Erlang term and the column "value" is JSON.
using Columns = std::vector<std::string>;
std::vector<std::string> column_headers(const Columns& columns);

// Rows of printable cells. The first row has the headers. A grid has at least one row.
using Grid = std::vector<std::vector<std::string>>;
Grid grid_of(const Columns& columns, const Rows& rows);
// Pads the cells of each column to the same width, and returns the widths.
std::vector<std::size_t> align(Grid& grid, bool centre_headers = false);
// One line for each row, with two spaces between the columns.
std::vector<std::string> aligned_lines(Grid grid);
// Prints the format pretty_table, or nothing if there are only headers.
void print_boxes(Grid grid);

// A string without quotes, an array as [a, b], anything else as JSON. It may not be printable.
std::string plain_text(const protocol::FieldValue& value);
// The field at `path` as printable plain text.
std::string cell_text(const JsonFields& row, std::string_view path);
// The field at `path` as JSON.
std::string cell_json(const JsonFields& row, std::string_view path);

// Prints the rows in the format that the command line asks for.
void print_table(const Invocation& call, const Columns& columns, const Rows& rows);

}  // namespace leveret::ctl
