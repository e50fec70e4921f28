#include "server/tools/ctl/table.h"

#include <algorithm>
#include <fmt/ranges.h>

#include <boost/algorithm/string/replace.hpp>

#include "protocol/base/words.h"

namespace leveret::ctl {
namespace {

std::string_view header_of(std::string_view column) {
  return split_at(column, '=').first;
}

protocol::FieldValue field_at(const JsonFields& row, std::string_view column) {
  protocol::FieldValue value{'F', row.all().bytes()};
  for (const std::string& name : split_words(column.substr(column.find('=') + 1), ".")) {
    value = value.entries().get(name);
  }
  return value;
}

std::string erlang_string(std::string_view text) {
  // An empty string is an empty list in Erlang.
  if (text.empty()) return "[]";
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

// As rabbitmqctl prints arguments, which Puppet parses: [{"x-max-length",7},{"x-overflow","a"}].
std::string erlang_term(const protocol::FieldValue& value) {
  std::vector<std::string> items;
  if (const auto table = value.table()) {
    for (const auto& entry : *table) {
      items.push_back(
          fmt::format("{{{},{}}}", erlang_string(entry.name), erlang_term(entry.value)));
    }
  } else if (const auto array = value.array()) {
    for (const protocol::FieldValue& item : *array) items.push_back(erlang_term(item));
  } else {
    if (value.is_void()) return "undefined";
    return value.string() ? erlang_string(value.payload) : plain_text(value);
  }
  return fmt::format("[{}]", fmt::join(items, ","));
}

std::string rabbitmqctl_cell(const JsonFields& row, std::string_view column) {
  const protocol::FieldValue value = field_at(row, column);
  // Tools for AMQP 1.0 clients look for the connection's name in RabbitMQ's format. The properties
  // of other clients stay in JSON, which scripts for earlier releases expect.
  const bool is_term =
      column == "arguments" || (column == "client_properties" && row.has("container_id"));
  if (is_term && value.table()) return printable(erlang_term(value));
  return column == "value" ? printable(cell_json(row, column)) : cell_text(row, column);
}

// A spreadsheet evaluates text that starts like a formula, even in quotes.
std::string csv_cell(const protocol::FieldValue& value) {
  const std::string text = boost::replace_all_copy(plain_text(value), "\"", "\"\"");
  return fmt::format("\"{}{}\"", value.string() && text.find_first_of("=+-@\t\r") == 0 ? "'" : "",
                     printable_lines(text));
}

const char* type_name(const protocol::FieldValue& value) {
  if (value.boolean()) return "bool";
  if (value.number()) return value.integer() ? "long" : "double";
  if (value.table()) return "table";
  return value.array() ? "array" : "longstr";
}

// In rabbitmqctl's JSON, each argument is [key, type, value], and a definition is a string.
void write_cell(JsonWriter& out, std::string_view header, const protocol::FieldValue& value) {
  if (header == "definition") {
    out.field(header, plain_text(value));
  } else if (header == "arguments") {
    out.array(header, [&] {
      for (const auto& entry : protocol::FieldTable(value.payload)) {
        out.array([&] {
          out.value(entry.name);
          out.value(type_name(entry.value));
          out.value(entry.value);
        });
      }
    });
  } else {
    out.field(header, value);
  }
}

void print_json_rows(const Columns& columns, const Rows& rows) {
  print_out("[\n");
  for (const JsonFields& row : rows) {
    const std::string line = server::json_object([&](JsonWriter& out) {
      for (const std::string& column : columns)
        write_cell(out, header_of(column), field_at(row, column));
    });
    print_out("{}{}\n", &row == rows.data() ? "" : ",", line);
  }
  print_out("]\n");
}

}  // namespace

std::string plain_text(const protocol::FieldValue& value) {
  if (value.is_void() || value.string()) return std::string(value.payload);
  if (const auto array = value.array()) {
    std::vector<std::string> items;
    for (const protocol::FieldValue& item : *array) items.push_back(plain_text(item));
    return fmt::format("[{}]", fmt::join(items, ", "));
  }
  return server::to_json(value);
}

std::vector<std::string> column_headers(const Columns& columns) {
  std::vector<std::string> headers;
  headers.reserve(columns.size());
  for (const std::string& column : columns) headers.emplace_back(header_of(column));
  return headers;
}

std::string cell_text(const JsonFields& row, std::string_view path) {
  return printable(plain_text(field_at(row, path)));
}

std::string cell_json(const JsonFields& row, std::string_view path) {
  return server::to_json(field_at(row, path));
}

Grid grid_of(const Columns& columns, const Rows& rows) {
  Grid grid(rows.size() + 1);
  for (const std::string& column : columns) {
    grid[0].emplace_back(header_of(column));
    for (std::size_t i = 0; i < rows.size(); ++i) grid[i + 1].push_back(cell_text(rows[i], column));
  }
  return grid;
}

std::vector<std::size_t> align(Grid& grid, bool centre_headers) {
  std::vector<std::size_t> widths(grid.front().size());
  for (std::size_t i = 0; i < widths.size(); ++i) {
    for (const auto& line : grid) widths[i] = std::max(widths[i], display_width(line[i]));
    for (auto& line : grid) {
      const std::size_t padding = widths[i] - display_width(line[i]);
      const std::size_t left = centre_headers && &line == grid.data() ? padding / 2 : 0;
      line[i] = std::string(left, ' ').append(line[i]).append(padding - left, ' ');
    }
  }
  return widths;
}

std::vector<std::string> aligned_lines(Grid grid) {
  std::vector<std::string> lines;
  align(grid);
  for (const auto& cells : grid) {
    std::string& line = lines.emplace_back(fmt::to_string(fmt::join(cells, "  ")));
    line.erase(line.find_last_not_of(' ') + 1);
  }
  return lines;
}

void print_boxes(Grid grid) {
  if (grid.size() == 1) return;
  Columns rule;
  for (const std::size_t width : align(grid)) rule.push_back(fmt::format("{:─<{}}", "", width + 2));
  print_out("┌{}┐\n", fmt::join(rule, "┬"));
  for (const auto& line : grid) {
    if (&line != grid.data()) print_out("├{}┤\n", fmt::join(rule, "┼"));
    print_out("│ {} │\n", fmt::join(line, " │ "));
  }
  print_out("└{}┘\n", fmt::join(rule, "┴"));
}

void print_table(const Invocation& call, const Columns& columns, const Rows& rows) {
  if (call.option("formatter") == "json") return print_json_rows(columns, rows);
  if (call.option("formatter") == "pretty_table") return print_boxes(grid_of(columns, rows));
  const bool with_header = !rows.empty() && !call.has("silent") && !call.has("no-table-headers");
  if (call.is_interactive()) {
    if (rows.empty()) return;
    Grid grid = grid_of(columns, rows);
    if (!with_header) grid.erase(grid.begin());
    return print_out("{}\n", fmt::join(aligned_lines(std::move(grid)), "\n"));
  }
  const bool csv = call.option("formatter") == "csv";
  const auto print_line = [&](const auto& cell_of) {
    Columns cells = columns;
    for (std::string& cell : cells) cell = cell_of(cell);
    print_out("{}\n", fmt::join(cells, csv ? "," : "\t"));
  };
  if (with_header) {
    print_line([csv](const std::string& column) {
      return csv ? csv_cell({'S', header_of(column)}) : std::string(header_of(column));
    });
  }
  for (const JsonFields& row : rows) {
    print_line([&](const std::string& column) {
      if (csv) return csv_cell(field_at(row, column));
      return call.as_rabbitmqctl ? rabbitmqctl_cell(row, column) : cell_text(row, column);
    });
  }
}

}  // namespace leveret::ctl
