#include "protocol/base/spelling.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/words.h"

namespace leveret {

namespace {

bool joins_words(char c) {
  return c == '-' || c == '_' || c == ' ';
}

std::string folded(std::string_view name) {
  std::string result;
  for (const char c : name) {
    if (!joins_words(c)) result += lower_case(c);
  }
  return result;
}

}  // namespace

std::size_t edit_distance(std::string_view a, std::string_view b, bool swap_is_one_edit) {
  std::vector<std::size_t> before_last;
  std::vector<std::size_t> last(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) last[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::vector<std::size_t> row(b.size() + 1, i);
    for (std::size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + (a[i - 1] != b[j - 1])});
      if (swap_is_one_edit && i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        row[j] = std::min(row[j], before_last[j - 2] + 1);
      }
    }
    before_last = std::exchange(last, std::move(row));
  }
  return last.back();
}

bool same_spelling(std::string_view a, std::string_view b) {
  std::size_t i = 0;
  std::size_t j = 0;
  while (true) {
    while (i < a.size() && joins_words(a[i])) ++i;
    while (j < b.size() && joins_words(b[j])) ++j;
    if (i == a.size() || j == b.size()) return i == a.size() && j == b.size();
    if (lower_case(a[i++]) != lower_case(b[j++])) return false;
  }
}

std::string_view nearest_name(std::string_view name, std::span<const std::string_view> known) {
  constexpr std::size_t kLongest = 64;
  const std::string wanted = folded(name);
  if (wanted.size() < 3 || wanted.size() > kLongest) return {};
  // One typo in a short name, two in a long one.
  std::size_t nearest = wanted.size() < 6 ? 2 : 3;
  std::string_view result;
  for (const std::string_view candidate : known) {
    const std::size_t edits = edit_distance(wanted, folded(candidate), true);
    if (edits >= nearest) continue;
    nearest = edits;
    result = candidate;
  }
  if (!result.empty()) return result;
  // log for logging, key for routing_key.
  for (const std::string_view candidate : known) {
    const std::string other = folded(candidate);
    if (other.starts_with(wanted) || other.ends_with(wanted)) return candidate;
  }
  return {};
}

}  // namespace leveret
