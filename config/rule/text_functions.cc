#include "config/rule/text_functions.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <optional>

#include "config/rule/like.h"
#include "protocol/base/words.h"

namespace leveret::config::rule {
namespace {

// Every `stride`-th code point from `first` to `last` is a capital letter.
struct Capitals {
  int first;
  int last;
  int to_lower;  // The distance to the small letter.
  int stride = 1;
};

// Both forms of each of these letters have the same number of bytes in UTF-8.
constexpr auto kCapitals = std::to_array<Capitals>({
    // Latin
    {'A', 'Z', 32},
    {0xC0, 0xD6, 32},
    {0xD8, 0xDE, 32},
    {0x100, 0x12E, 1, 2},
    {0x132, 0x136, 1, 2},
    {0x139, 0x147, 1, 2},
    {0x14A, 0x176, 1, 2},
    {0x178, 0x178, 0xFF - 0x178},
    {0x179, 0x17D, 1, 2},
    {0x218, 0x21A, 1, 2},
    // Greek
    {0x386, 0x386, 38},
    {0x388, 0x38A, 37},
    {0x38C, 0x38C, 64},
    {0x38E, 0x38F, 63},
    {0x391, 0x3A1, 32},
    {0x3A3, 0x3AB, 32},
    // Cyrillic
    {0x400, 0x40F, 80},
    {0x410, 0x42F, 32},
    {0x48A, 0x4BE, 1, 2},
});

// For each code point of one or two bytes, the distance to the wanted form.
using CaseTable = std::array<std::int8_t, 0x800>;

constexpr CaseTable make_case_table(LetterCase wanted) {
  CaseTable table{};
  const bool lower = wanted == LetterCase::kLower;
  for (const Capitals& run : kCapitals) {
    for (int capital = run.first; capital <= run.last; capital += run.stride) {
      const int from = lower ? capital : capital + run.to_lower;
      table[static_cast<std::size_t>(from)] =
          static_cast<std::int8_t>(lower ? run.to_lower : -run.to_lower);
    }
  }
  if (!lower) table[0x3C2] = 0x3A3 - 0x3C2;  // The final sigma has the ordinary capital.
  return table;
}

constexpr CaseTable kToLowerCase = make_case_table(LetterCase::kLower);
constexpr CaseTable kToUpperCase = make_case_table(LetterCase::kUpper);

// Reads Z, +01:30, +0130 or +01. Ruby and Git write a space before it.
std::optional<std::int64_t> utc_offset_minutes(std::string_view text) {
  const auto take = [&text](std::string_view start) {
    const bool is_there = text.starts_with(start);
    if (is_there) text.remove_prefix(start.size());
    return is_there;
  };
  take(" ");
  if (text == "Z" || text == "z") return 0;
  const bool is_west = take("-") || take("\u2212");  // ISO 8601 prefers the real minus sign.
  if (!is_west && !take("+")) return std::nullopt;
  const bool has_minutes = text.size() == 4 || (text.size() == 5 && text[2] == ':');
  if (!has_minutes && text.size() != 2) return std::nullopt;
  const auto hours = whole_number<std::uint8_t>(text.substr(0, 2));
  const auto minutes = whole_number<std::uint8_t>(has_minutes ? text.substr(text.size() - 2) : "0");
  if (!hours || !minutes || *hours > 23 || *minutes > 59) return std::nullopt;
  return (*hours * 60 + *minutes) * (is_west ? -1 : 1);
}

}  // namespace

void change_case(std::string_view text, LetterCase wanted, char* out) {
  const CaseTable& table = wanted == LetterCase::kLower ? kToLowerCase : kToUpperCase;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto first = static_cast<unsigned char>(text[i]);
    if (first < 0x80) {
      out[i] = static_cast<char>(first + table[first]);
    } else if (first < 0xC2 || first > 0xDF || i + 1 == text.size() ||
               (text[i + 1] & 0xC0) != 0x80) {
      out[i] = text[i];
    } else {
      const int given = (first & 0x1F) << 6 | (text[i + 1] & 0x3F);
      const int changed = given + table[static_cast<std::size_t>(given)];
      out[i] = static_cast<char>(0xC0 | changed >> 6);
      out[++i] = static_cast<char>(0x80 | (changed & 0x3F));
    }
  }
}

std::size_t count_characters(std::string_view text) {
  return static_cast<std::size_t>(
      std::count_if(text.begin(), text.end(), [](char c) { return (c & 0xC0) != 0x80; }));
}

std::size_t size_of_characters(std::string_view text, std::uint64_t count) {
  std::size_t size = 0;
  for (; count > 0 && size < text.size(); --count) size += character_size(text.substr(size));
  return size;
}

Value timestamp_in(std::string_view text) {
  // In a form, 0 stands for any digit.
  const auto has_form = [&text](std::string_view form) {
    return std::ranges::equal(text.substr(0, form.size()), form, [](char c, char wanted) {
      if (wanted == '0') return c >= '0' && c <= '9';
      return lower_case(c) == wanted || (wanted == 't' && c == ' ');
    });
  };
  const auto pair_at = [&text](std::size_t at) {
    return (text[at] - '0') * 10 + text[at + 1] - '0';
  };
  constexpr std::string_view kDateAndTime = "0000-00-00t00:00:00";
  if (!has_form(kDateAndTime)) return {};
  const auto date = std::chrono::year(pair_at(0) * 100 + pair_at(2)) / pair_at(5) / pair_at(8);
  if (!date.ok() || pair_at(11) > 23 || pair_at(14) > 59 || pair_at(17) > 60) return {};
  const std::int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  std::int64_t seconds = ((days * 24 + pair_at(11)) * 60 + pair_at(14)) * 60 + pair_at(17);
  text.remove_prefix(kDateAndTime.size());

  double fraction = 0;
  constexpr std::size_t kFractionBytesMax = 32;
  if (has_form(".0") && text.size() <= kFractionBytesMax)
    text = {std::from_chars(text.begin(), text.end(), fraction, std::chars_format::fixed).ptr,
            text.end()};
  const std::optional<std::int64_t> offset = utc_offset_minutes(text);
  if (!offset) return {};
  seconds -= *offset * 60;
  return fraction == 0 ? Value::of_integer(seconds)
                       : Value::of_real(static_cast<double>(seconds) + fraction);
}

Value number_in(std::string_view text) {
  const auto is_space = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  const auto is_read_into = [text](auto* number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number);
    return error == std::errc() && end == text.data() + text.size();
  };
  if (std::int64_t whole = 0; is_read_into(&whole)) return Value::of_integer(whole);
  if (const Value large = Value::of_digits(text); large.is_number()) return large;
  // from_chars() also accepts the words "inf" and "nan".
  if (double real = 0; is_read_into(&real) && std::isfinite(real)) return Value::of_real(real);
  return {};
}

}  // namespace leveret::config::rule
