#include "config/yaml/yaml_scalar.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#include "protocol/base/words.h"

namespace leveret::config {

namespace {

constexpr std::uint64_t kInt64Max = std::numeric_limits<std::int64_t>::max();
// Above this value, a double cannot represent every integer.
constexpr double kExactMax = 9007199254740992.0;

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

// Also trims non-breaking spaces, which come with numbers that are copied from a web page.
std::string_view trim(std::string_view text) {
  constexpr std::array<std::string_view, 4> kSpaces = {" ", "\t", "\xC2\xA0", "\xE2\x80\xAF"};
  for (bool more = true; more;) {
    more = false;
    for (const std::string_view space : kSpaces) {
      if (text.starts_with(space)) {
        text.remove_prefix(space.size());
        more = true;
      }
      if (text.ends_with(space)) {
        text.remove_suffix(space.size());
        more = true;
      }
    }
  }
  return text;
}

struct Number {
  std::uint64_t whole = 0;
  double fraction = 0;        // from 0 to below 1
  bool is_ambiguous = false;  // as in 100.000, the point may separate thousands
};

// Reads the digits at *at, and skips underscores between them.
std::string take_digits(std::string_view text, std::size_t* at) {
  std::string result;
  for (; *at < text.size(); ++*at) {
    const bool between =
        text[*at] == '_' && !result.empty() && *at + 1 < text.size() && is_digit(text[*at + 1]);
    if (is_digit(text[*at])) {
      result += text[*at];
    } else if (!between) {
      break;
    }
  }
  return result;
}

std::optional<Number> split_double(const std::string& digits) {
  double value = 0;
  const char* end = digits.data() + digits.size();
  const auto parsed = std::from_chars(digits.data(), end, value);
  if (parsed.ec != std::errc() || parsed.ptr != end || value >= kExactMax) return std::nullopt;
  Number result;
  result.whole = static_cast<std::uint64_t>(value);
  result.fraction = value - std::floor(value);
  return result;
}

// Removes the number at the start of *text and returns it.
std::optional<Number> take_number(std::string_view* text) {
  std::size_t at = 0;
  const std::string whole = take_digits(*text, &at);
  std::string fraction;
  if (at < text->size() && (*text)[at] == '.') {
    ++at;
    fraction = take_digits(*text, &at);
  }
  if (whole.empty() && fraction.empty()) return std::nullopt;
  std::string exponent;
  if (at < text->size() && lower_case((*text)[at]) == 'e') {
    std::size_t after = at + 1;
    const bool minus = after < text->size() && (*text)[after] == '-';
    if (minus || (after < text->size() && (*text)[after] == '+')) ++after;
    exponent = take_digits(*text, &after);
    if (!exponent.empty()) {
      exponent = (minus ? "e-" : "e") + exponent;
      at = after;
    }
  }
  text->remove_prefix(at);
  if (!exponent.empty()) return split_double("0" + whole + "." + fraction + "0" + exponent);
  Number result;
  if (!fraction.empty()) {
    const auto part = split_double("0." + fraction);
    if (!part) return std::nullopt;
    result = *part;
  }
  result.is_ambiguous =
      fraction.size() == 3 && !whole.empty() && whole.size() <= 3 && whole.front() != '0';
  const char* end = whole.data() + whole.size();
  if (!whole.empty() && std::from_chars(whole.data(), end, result.whole).ec != std::errc()) {
    return std::nullopt;
  }
  return result;
}

// Returns number * factor, rounded to the nearest integer. A fraction of the base unit (a byte or a
// millisecond) is refused.
std::optional<std::uint64_t> scaled(const Number& number, std::uint64_t factor) {
  if (factor == 1 && (number.fraction != 0 || number.is_ambiguous)) return std::nullopt;
  const auto part =
      static_cast<std::uint64_t>(std::llround(number.fraction * static_cast<double>(factor)));
  if (number.whole > (std::numeric_limits<std::uint64_t>::max() - part) / factor) {
    return std::nullopt;
  }
  return number.whole * factor + part;
}

struct Unit {
  std::string_view name;
  std::uint64_t factor;
};

constexpr auto kSizeUnits = std::to_array<Unit>({
    {"", 1},
    {"b", 1},
    {"byte", 1},
    {"bytes", 1},
    {"k", 1024},
    {"kb", 1000},
    {"ki", 1024},
    {"kib", 1024},
    {"m", 1048576},
    {"mb", 1000000},
    {"mi", 1048576},
    {"mib", 1048576},
    {"g", 1073741824},
    {"gb", 1000000000},
    {"gi", 1073741824},
    {"gib", 1073741824},
    {"t", 1099511627776},
    {"tb", 1000000000000},
    {"ti", 1099511627776},
    {"tib", 1099511627776},
});

constexpr auto kDurationUnits = std::to_array<Unit>({
    {"ms", 1},           {"msec", 1},     {"msecs", 1},      {"millis", 1},      {"millisecond", 1},
    {"milliseconds", 1}, {"s", 1000},     {"sec", 1000},     {"secs", 1000},     {"second", 1000},
    {"seconds", 1000},   {"m", 60000},    {"min", 60000},    {"mins", 60000},    {"minute", 60000},
    {"minutes", 60000},  {"h", 3600000},  {"hr", 3600000},   {"hrs", 3600000},   {"hour", 3600000},
    {"hours", 3600000},  {"d", 86400000}, {"day", 86400000}, {"days", 86400000},
});

// Returns 0 for an unknown unit.
template <std::size_t N>
std::uint64_t factor_of(std::string_view name, const std::array<Unit, N>& units) {
  const std::string folded = lower_case(name);
  for (const Unit& unit : units) {
    if (unit.name == folded) return unit.factor;
  }
  return 0;
}

}  // namespace

std::optional<bool> parse_boolean(std::string_view text) {
  const std::string word = lower_case(trim(text));
  for (const std::string_view known : {"true", "yes", "on", "1"}) {
    if (word == known) return true;
  }
  for (const std::string_view known : {"false", "no", "off", "0"}) {
    if (word == known) return false;
  }
  return std::nullopt;
}

std::optional<std::int64_t> parse_integer(std::string_view text) {
  text = trim(text);
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  const auto number = take_number(&text);
  if (!number || !text.empty() || number->fraction != 0 || number->is_ambiguous)
    return std::nullopt;
  if (number->whole > kInt64Max) return std::nullopt;
  const auto value = static_cast<std::int64_t>(number->whole);
  return negative ? -value : value;
}

std::optional<double> parse_share(std::string_view text) {
  text = trim(text);
  const auto number = take_number(&text);
  if (!number) return std::nullopt;
  const double value = static_cast<double>(number->whole) + number->fraction;
  text = trim(text);
  if (text == "%") return value / 100;
  return text.empty() ? std::optional(value) : std::nullopt;
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  text = trim(text);
  const auto number = take_number(&text);
  const std::uint64_t factor = factor_of(trim(text), kSizeUnits);
  if (!number || factor == 0) return std::nullopt;
  return scaled(*number, factor);
}

std::optional<std::int64_t> parse_duration_ms(std::string_view text, std::int64_t bare_unit_ms) {
  text = trim(text);
  std::uint64_t total = 0;
  std::uint64_t last = std::numeric_limits<std::uint64_t>::max();
  while (!text.empty()) {
    const auto number = take_number(&text);
    if (!number) return std::nullopt;
    text = trim(text);
    std::size_t size = 0;
    while (size < text.size() && lower_case(text[size]) >= 'a' && lower_case(text[size]) <= 'z')
      ++size;
    const std::string_view unit = text.substr(0, size);
    text = trim(text.substr(size));
    std::uint64_t factor = factor_of(unit, kDurationUnits);
    if (unit.empty()) {
      if (number->is_ambiguous) return std::nullopt;
      // In a duration of several parts, each part needs a unit.
      if (!text.empty() || total != 0) return std::nullopt;
      if (bare_unit_ms == 0 && (number->whole != 0 || number->fraction != 0)) return std::nullopt;
      factor = bare_unit_ms == 0 ? 1 : static_cast<std::uint64_t>(bare_unit_ms);
    }
    // Refuse M, which often means months, and units in ascending order such as 1s 1m.
    if (factor == 0 || factor >= last || unit == "M") return std::nullopt;
    last = factor;
    const auto part = scaled(*number, factor);
    if (!part || *part > kInt64Max - total) return std::nullopt;
    total += *part;
  }
  if (last == std::numeric_limits<std::uint64_t>::max()) return std::nullopt;
  return static_cast<std::int64_t>(total);
}

bool has_ambiguous_point(std::string_view text) {
  const auto number = take_number(&text);
  return number && number->is_ambiguous && number->fraction == 0 &&
         (factor_of(trim(text), kSizeUnits) > 1 || factor_of(trim(text), kDurationUnits) > 1);
}

std::string without_comma(std::string_view text) {
  text = trim(text);
  const std::size_t first = text.find_first_of(",. '");
  if (first == 0 || first == text.npos || !is_digit(text.front())) return {};
  // The commas separate thousands if each is followed by exactly three digits.
  bool thousands = first <= 3;
  std::string joined(text.substr(0, first));
  std::size_t at = first;
  std::size_t commas = 0;
  for (; at < text.size() && text[at] == text[first]; ++commas) {
    std::size_t end = at + 1;
    while (end < text.size() && is_digit(text[end])) ++end;
    if (end == at + 1) return {};
    thousands &= end - at == 4;
    joined += text.substr(at + 1, end - at - 1);
    at = end;
  }
  if (!std::all_of(joined.begin(), joined.end(), is_digit)) return {};
  if (thousands && text.front() != '0') return joined + std::string(text.substr(at));
  if (commas > 1 || text[first] != ',') return {};
  std::string result(text);
  result[first] = '.';
  return result;
}

}  // namespace leveret::config
