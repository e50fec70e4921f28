#include "server/tools/ctl/rabbitmqadmin/output.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "protocol/base/words.h"

namespace leveret::ctl {
namespace {

using FlatRow = std::map<std::string, std::string>;

// JSON with the spaces that Python writes. `margin` is a line feed and the current indentation. If
// it is empty, the result is one line.
std::string spaced_json(const protocol::FieldValue& value, const std::string& margin) {
  const std::string inner = margin.empty() ? "" : margin + "  ";
  std::vector<std::string> parts;
  for (const auto& entry : value.entries())
    parts.push_back(spaced_json({'S', entry.name}, "") + ": " + spaced_json(entry.value, inner));
  std::sort(parts.begin(), parts.end());
  for (const auto& item : value.items()) parts.push_back(spaced_json(item, inner));
  if (parts.empty()) {
    return server::to_json(value);
  }
  const std::string_view brackets = value.table() ? "{}" : "[]";
  return fmt::format("{}{}{}{}{}", brackets[0], inner,
                     fmt::join(parts, "," + (inner.empty() ? " " : inner)), margin, brackets[1]);
}

std::string admin_text(const protocol::FieldValue& value) {
  if (value.is_void() || value.string()) return printable(value.payload);
  if (value.boolean()) return *value.boolean() ? "True" : "False";
  if (!value.array()) return spaced_json(value, "");
  std::vector<std::string> items;
  for (const auto& item : protocol::FieldArray(value.payload)) {
    if (!item.table()) items.push_back(admin_text(item));
  }
  return fmt::to_string(fmt::join(items, " "));
}

void flatten(protocol::FieldTable table, const std::string& prefix, int depth, FlatRow& row) {
  for (const auto& [key, value] : table) {
    const std::string name = prefix + printable(key);
    if (!value.table() || name == "definition" || name == "value") {
      row[name] = admin_text(value);
    } else if (depth > 1) {
      flatten(*value.table(), name + ".", depth - 1, row);
    }
  }
}

Columns all_columns(const std::vector<FlatRow>& rows) {
  std::set<std::string> names;
  for (const FlatRow& row : rows) {
    for (const auto& [name, text] : row) names.insert(name);
  }
  Columns columns;
  for (const char* first :
       {"vhost", "name", "type", "source", "destination", "destination_type", "routing_key"}) {
    if (names.erase(first) > 0) columns.emplace_back(first);
  }
  columns.insert(columns.end(), names.begin(), names.end());
  return columns;
}

void print_framed(Grid grid) {
  std::string rule = "+";
  for (const std::size_t width : align(grid, /*centre_headers=*/true))
    rule.append(width + 2, '-').append("+");
  for (std::size_t i = 0; i < grid.size(); ++i)
    print_out("{}| {} |\n", i < 2 ? rule + "\n" : "", fmt::join(grid[i], " | "));
  print_out("{}\n", rule);
}

void print_pairs(const Grid& grid, bool one_line) {
  for (std::vector<std::string> cells : std::span(grid).subspan(1)) {
    for (std::size_t i = 0; i < cells.size(); ++i)
      cells[i] = one_line ? fmt::format(R"({}="{}")", grid[0][i], cells[i])
                          : fmt::format("{}: {}\n", grid[0][i], cells[i]);
    print_out("{}\n", fmt::join(cells, one_line ? " " : ""));
  }
}

}  // namespace

void print_admin_answer(const AdminOptions& options, const std::string& json, Columns columns) {
  const std::string format = options.get("format", "table");
  if (format == "raw_json") return print_out("{}\n", json);
  const JsonFields answer = JsonFields::parse("{\"it\":" + json + "}");
  if (format == "pretty_json") return print_out("{}\n", spaced_json(answer.require("it"), "\n"));
  const int depth =
      columns.empty() ? whole_number<int>(options.get("depth")).value_or(1) : INT32_MAX;
  std::vector<FlatRow> rows;
  for (const JsonFields& row :
       json.starts_with('[') ? answer.objects("it") : Rows{answer.object("it")})
    flatten(row.all(), "", depth, rows.emplace_back());
  if (format == "bash") {
    Columns names(rows.size());
    std::transform(rows.begin(), rows.end(), names.begin(),
                   [](FlatRow& row) { return row["name"]; });
    return print_out("{}\n", fmt::join(names, " "));
  }
  if (rows.empty()) return print_out("{}", options.has("quiet") ? "" : "No items\n");
  if (columns.empty()) columns = all_columns(rows);
  Grid grid{columns};
  for (FlatRow& row : rows) {
    for (std::string& cell : grid.emplace_back(columns)) cell = row[cell];
  }
  if (format == "table") return print_framed(grid);
  if (format != "tsv") return print_pairs(grid, format == "kvp");
  for (const auto& line : std::span(grid).subspan(options.has("quiet") ? 1 : 0))
    print_out("{}\n", fmt::join(line, "\t"));
}

}  // namespace leveret::ctl
