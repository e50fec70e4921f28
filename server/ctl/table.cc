#include "server/ctl/table.h"

#include <spdlog/spdlog.h>

#include <boost/algorithm/string/replace.hpp>

#include "config/words.h"
#include "server/process/printable_text.h"

namespace leveret::ctl {
namespace {

std::string_view head_of(std::string_view column) {
  return config::split_at(column, '=').first;
}

protocol::FieldValue field_at(const JsonFields& row, std::string_view column) {
  protocol::FieldValue value{'F', row.all().bytes()};
  for (const std::string& name : config::split_words(column.substr(column.find('=') + 1), ".")) {
    value =
        value.table().value_or(protocol::FieldTable()).find(name).value_or(protocol::FieldValue());
  }
  return value;
}

std::string plain_text(const protocol::FieldValue& value) {
  if (value.is_void() || value.string()) return std::string(value.payload);
  if (const auto array = value.array()) {
    std::vector<std::string> items;
    for (const protocol::FieldValue& item : *array) items.push_back(plain_text(item));
    return fmt::format("[{}]", fmt::join(items, ", "));
  }
  JsonWriter out;
  out.value(value);
  return out.take();
}

// A spreadsheet would run text that begins like a formula, quotes or not.
std::string csv_cell(const protocol::FieldValue& value) {
  const std::string text = boost::replace_all_copy(plain_text(value), "\"", "\"\"");
  return fmt::format("\"{}{}\"", value.string() && text.find_first_of("=+-@\t\r") == 0 ? "'" : "",
                     text);
}

void print_json_rows(const Columns& columns, const Rows& rows) {
  fmt::print("[\n");
  for (const JsonFields& row : rows) {
    const std::string line = server::json_object([&](JsonWriter& out) {
      for (const std::string& column : columns) out.field(head_of(column), field_at(row, column));
    });
    fmt::print("{}{}\n", &row == rows.data() ? "" : ",", line);
  }
  fmt::print("]\n");
}

}  // namespace

std::string cell_text(const JsonFields& row, std::string_view path) {
  spdlog::memory_buf_t text;
  server::append_printable(plain_text(field_at(row, path)), &text);
  return fmt::to_string(text);
}

void print_table(const Invocation& call, const Columns& columns, const Rows& rows) {
  if (call.option("formatter") == "json") return print_json_rows(columns, rows);
  const bool csv = call.option("formatter") == "csv";
  const auto print_line = [&](const auto& cell_of) {
    Columns cells = columns;
    for (std::string& cell : cells) cell = cell_of(cell);
    fmt::print("{}\n", fmt::join(cells, csv ? "," : "\t"));
  };
  if (!rows.empty() && !call.has("silent") && !call.has("no-table-headers")) {
    print_line([csv](const std::string& column) {
      return csv ? csv_cell({'S', head_of(column)}) : std::string(head_of(column));
    });
  }
  for (const JsonFields& row : rows) {
    print_line([&](const std::string& column) {
      return csv ? csv_cell(field_at(row, column)) : cell_text(row, column);
    });
  }
}

}  // namespace leveret::ctl
