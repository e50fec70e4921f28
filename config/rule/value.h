#pragma once

#include <cmath>
#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

#include "config/rule/read_problem.h"
#include "protocol/field_table.h"

namespace leveret::config::rule {

__extension__ using WideInteger = __int128;

// Integers with up to this many digits are exact. Longer ones are rounded.
inline constexpr std::size_t kExactDigitsMax = 34;

// The value of a field, a constant or a subexpression. It does not own its text.
struct Value {
  // kOpaque is a table, an array or NaN. Such a value is not NULL, but cannot be compared.
  enum class Kind : std::uint8_t { kNull, kBoolean, kInteger, kReal, kText, kOpaque };

  Kind kind = Kind::kNull;
  std::int64_t integer = 0;  // For a boolean, this is 0 or 1. See also of_array().
  double real = 0;           // For an integer, this is its rounded value.
  std::string_view text = {};

  static Value of_boolean(bool value) { return {Kind::kBoolean, value ? 1 : 0}; }
  static Value of_integer(std::int64_t value) {
    return {Kind::kInteger, value, static_cast<double>(value)};
  }
  static Value of_real(double value) {
    return std::abs(value) < 0x1p63 ? Value{Kind::kReal, 0, value} : of_large_real(value);
  }
  // Also for NaN. A round number such as 1e23 equals its integer, although no double has that
  // value.
  static Value of_large_real(double value);
  // Beyond 64 bits the result is a real, and its `integer` is what the rounding has lost.
  static Value of_wide(WideInteger value);
  // Reads an optional minus sign and at most kExactDigitsMax digits. Otherwise returns NULL.
  static Value of_digits(std::string_view text);
  // A field that is present, and has the value null or void.
  static Value of_null() { return {Kind::kNull, 1}; }
  // The NULL for what could not be read. With kNone, it is that of a missing field.
  static Value of_problem(ReadProblem why) {
    return {Kind::kNull, -static_cast<std::int64_t>(why)};
  }
  static Value of_text(std::string_view value) { return {Kind::kText, 0, 0, value}; }
  // An array whose elements were counted. Other opaque values have an `integer` of 0.
  static Value of_array(std::int64_t size) { return {Kind::kOpaque, size + 1}; }
  // A timestamp becomes seconds, a decimal the nearest double, a byte array text, and void NULL.
  static Value of_header(const protocol::FieldValue& value);

  bool exists() const { return kind != Kind::kNull || integer > 0; }
  bool is_unread() const { return kind == Kind::kNull && integer < 0; }
  ReadProblem problem() const { return static_cast<ReadProblem>(is_unread() ? -integer : 0); }
  // Whether it is a whole number beyond 64 bits that wide() can return.
  bool is_wide() const {
    return kind == Kind::kReal && std::abs(real) >= 0x1p63 && std::abs(real) < 0x1p114;
  }
  // REQUIRES: it is a whole number of at most 64 bits, or is_wide().
  WideInteger wide() const {
    return integer + (kind == Kind::kReal ? static_cast<WideInteger>(real) : 0);
  }
  bool is_number() const { return kind == Kind::kInteger || kind == Kind::kReal; }
  // Returns nothing unless of_array() has made this value.
  std::optional<std::int64_t> array_size() const {
    return kind == Kind::kOpaque && integer > 0 ? std::optional(integer - 1) : std::nullopt;
  }
};

// Compares numbers by value and text by bytes, and puts false before true. The result is unordered
// for NULL and for values of different types.
inline std::partial_ordering compare(const Value& a, const Value& b) {
  using Kind = Value::Kind;
  if (a.kind != b.kind) {
    if (!a.is_number() || !b.is_number()) return std::partial_ordering::unordered;
    // A long double holds every integer of 64 bits.
    const auto exact = [](const Value& number) {
      return static_cast<long double>(number.integer) +
             (number.kind == Kind::kReal ? number.real : 0);
    };
    return exact(a) <=> exact(b);
  }
  if (a.kind == Kind::kInteger || a.kind == Kind::kBoolean) return a.integer <=> b.integer;
  if (a.kind == Kind::kText) return a.text <=> b.text;
  if (a.kind != Kind::kReal) return std::partial_ordering::unordered;
  if (a.real == b.real) return a.integer <=> b.integer;
  return a.real <=> b.real;
}

}  // namespace leveret::config::rule
