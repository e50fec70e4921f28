#pragma once

#include <cmath>
#include <compare>
#include <cstdint>
#include <string_view>

#include "protocol/field_table.h"

namespace leveret::config::rule {

// What a field, a constant or a part of a rule comes to. Text is a view.
struct Value {
  // kOpaque: a table, an array or NaN, which is there but compares with nothing.
  enum class Kind : std::uint8_t { kNull, kBoolean, kInteger, kReal, kText, kOpaque };

  Kind kind = Kind::kNull;
  std::int64_t integer = 0;  // also a boolean's 0 or 1
  double real = 0;           // also of an integer, rounded
  std::string_view text = {};

  static Value of_boolean(bool value) { return {Kind::kBoolean, value ? 1 : 0}; }
  static Value of_integer(std::int64_t value) {
    return {Kind::kInteger, value, static_cast<double>(value)};
  }
  static Value of_real(double value) {
    return {std::isnan(value) ? Kind::kOpaque : Kind::kReal, 0, value};
  }
  static Value of_text(std::string_view value) { return {Kind::kText, 0, 0, value}; }
  // Timestamps are seconds, decimals the nearest double, byte arrays text, void NULL.
  static Value of_header(const protocol::FieldValue& value);

  bool is_number() const { return kind == Kind::kInteger || kind == Kind::kReal; }
};

// Numbers by value, text by bytes, false before true. Unordered: NULL, or kinds that differ.
inline std::partial_ordering compare(const Value& a, const Value& b) {
  using Kind = Value::Kind;
  if (a.kind != b.kind) {
    if (!a.is_number() || !b.is_number()) return std::partial_ordering::unordered;
    // A long double holds every integer of 64 bits.
    const auto exact = [](const Value& number) {
      return number.kind == Kind::kInteger ? static_cast<long double>(number.integer) : number.real;
    };
    return exact(a) <=> exact(b);
  }
  if (a.kind == Kind::kInteger || a.kind == Kind::kBoolean) return a.integer <=> b.integer;
  if (a.kind == Kind::kText) return a.text <=> b.text;
  return a.kind == Kind::kReal ? a.real <=> b.real : std::partial_ordering::unordered;
}

}  // namespace leveret::config::rule
