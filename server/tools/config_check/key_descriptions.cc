#include "server/tools/config_check/key_descriptions.h"

#include <cctype>
#include <cstddef>
#include <vector>

#include <boost/algorithm/string/trim.hpp>

#include "protocol/base/assert.h"
#include "protocol/base/words.h"
#include "server/management/ui/files.h"

namespace leveret::server {
namespace {

// Returns the cells of a Markdown table row, without link targets and backticks.
std::vector<std::string> manual_row_cells(std::string row) {
  for (std::size_t end = 0; (end = row.find("](")) != row.npos;) {
    row.erase(end, row.find(')', end) + 1 - end);
    row.erase(row.rfind('[', end), 1);
  }
  std::erase(row, '`');
  std::vector<std::string> cells = split_words(row, "|");
  for (std::string& cell : cells) boost::trim(cell);
  return cells;
}

// Puts the effect first, and labels each other cell with the title of its column.
std::string describe_manual_row(const std::vector<std::string>& titles,
                                const std::vector<std::string>& cells) {
  std::string text = titles.front().ends_with("without effect") ? "Has no effect.\n" : "";
  for (std::size_t i = 1; i < cells.size() && i < titles.size(); ++i) {
    if (titles[i] == "effect") {
      text.insert(0, cells[i] + '\n');
    } else if (!cells[i].empty() && !titles[i].empty()) {
      text += static_cast<char>(std::toupper(titles[i].front()));
      text.append(titles[i], 1).append(": ").append(cells[i]).append("\n");
    }
  }
  return boost::trim_copy(text);
}

}  // namespace

KeyDescriptions::KeyDescriptions() {
  read_page("configuration", /*by_heading=*/true);
  // The first row for a name counts.
  for (const char* page : {"exchanges", "content-routing", "queues-and-policies", "streams"})
    read_page(page, /*by_heading=*/false);
}

void KeyDescriptions::read_page(const std::string& page, bool by_heading) {
  const UiFile* file = find_ui_file("manual/" + page + ".md");
  LEVERET_ASSERT(file != nullptr);
  std::string heading;
  std::vector<std::string> titles;
  std::vector<std::string> cells;
  for (const std::string& line : split_words(file->bytes, "\n")) {
    if (by_heading && line.starts_with("##")) heading = split_at(line, ' ').second;
    if (line.starts_with("|-")) titles = cells;
    if (!line.starts_with("| ")) continue;
    cells = manual_row_cells(line);
    // Some exchange types have the name of an argument.
    if (titles.empty() || titles.front() == "type" || line.find('`') > line.find('|', 1)) continue;
    for (const std::string& path : split_words(cells.front(), ", "))
      texts_.try_emplace({heading, path.substr(path.rfind('.') + 1)},
                         describe_manual_row(titles, cells));
  }
}

std::string KeyDescriptions::of_key(std::string_view heading, std::string_view key) const {
  const auto found = texts_.find({std::string(heading), std::string(key)});
  return found == texts_.end() ? "" : found->second;
}

std::string KeyDescriptions::of_argument(std::string_view name) const {
  // The manual gives the effect of most policy keys at the queue argument of the same name.
  const std::string of_queue = of_key("", "x-" + std::string(name));
  return of_queue.empty() ? of_key("", name) : of_queue;
}

}  // namespace leveret::server
