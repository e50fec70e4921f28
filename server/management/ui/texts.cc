#include "server/management/ui/texts.h"

#include <cmath>
#include <cstddef>
#include <fmt/format.h>

#include "protocol/base/words.h"
#include "server/management/ui/files.h"
#include "server/runtime/json/fields.h"

namespace leveret::server {
namespace {

const std::string& text_of(std::string_view key) {
  static const auto kTexts = [] {
    std::map<std::string, std::string, std::less<>> texts;
    for (const char* path : {"texts.json", "findings/texts.json"}) {
      const JsonFields file = JsonFields::parse(find_ui_file(path)->bytes);
      for (const auto& [name, value] : file.all()) texts.emplace(name, value.payload);
    }
    return texts;
  }();
  return kTexts.at(std::string(key));
}

// `units` has the template key and the size of each unit, smallest first.
std::string in_largest_unit(double amount,
                            std::initializer_list<std::pair<const char*, double>> units) {
  const auto* unit = units.begin();
  while (unit + 1 != units.end() && amount >= unit[1].second) ++unit;
  const std::int64_t tenths = std::llround(amount / unit->second * 10);
  if (tenths >= 100 || tenths % 10 == 0)
    return format_text(unit->first, {{"n", (tenths + 5) / 10}});
  return format_text(
      unit->first,
      {{"n", fmt::format("{}{}{}", tenths / 10, text_of("number.point"), tenths % 10)}});
}

}  // namespace

TextValue::TextValue(std::int64_t count) : text(std::to_string(count)) {
  for (std::size_t at = text.size(); at > (count < 0 ? 4 : 3);) {
    at -= 3;
    text.insert(at, text_of("number.thousands"));
  }
}

std::string format_text(std::string_view key, const std::map<std::string_view, TextValue>& values) {
  std::string sentence;
  for (std::string_view rest = text_of(key); !rest.empty();) {
    const auto [plain, opened] = split_at(rest, '{');
    const auto [inside, behind] = split_at(opened, '}');
    const auto [name, forms] = split_at(inside, '|');
    const auto [one, other] = split_at(forms, '|');
    sentence += plain;
    rest = behind;
    if (name.empty()) continue;
    const std::string_view value = values.at(name).text;
    if (forms.empty()) {
      sentence += value;
    } else {
      sentence += value == "1" ? one : other;
    }
  }
  return sentence;
}

std::string duration_text(std::int64_t ms) {
  return in_largest_unit(
      static_cast<double>(ms),
      {{"unit.ms", 1}, {"unit.s", 1e3}, {"unit.m", 6e4}, {"unit.h", 36e5}, {"unit.d", 864e5}});
}

std::string bytes_text(std::uint64_t bytes) {
  return in_largest_unit(
      static_cast<double>(bytes),
      {{"unit.B", 1}, {"unit.kB", 1e3}, {"unit.MB", 1e6}, {"unit.GB", 1e9}, {"unit.TB", 1e12}});
}

}  // namespace leveret::server
