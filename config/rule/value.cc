#include "config/rule/value.h"

#include "protocol/big_endian.h"

namespace leveret::config::rule {

Value Value::of_wide(WideInteger value) {
  if (value >= INT64_MIN && value <= INT64_MAX) return of_integer(static_cast<std::int64_t>(value));
  Value rounded{Kind::kReal, 0, static_cast<double>(value)};
  if (rounded.is_wide()) rounded.integer = static_cast<std::int64_t>(value - rounded.wide());
  return rounded;
}

Value Value::of_large_real(double value) {
  const Value plain{std::isnan(value) ? Kind::kOpaque : Kind::kReal, 0, value};
  if (!plain.is_wide()) return plain;
  // Every decimal number of 15 digits has a double of its own.
  const WideInteger size = plain.wide() * (value < 0 ? -1 : 1);
  WideInteger unit = 1;
  while (unit * 1'000'000'000'000'000 <= size) unit *= 10;
  const Value round = of_wide((size + unit / 2) / unit * unit * (value < 0 ? -1 : 1));
  return round.real == value ? round : plain;
}

Value Value::of_digits(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  if (text.empty() || text.size() > kExactDigitsMax) return {};
  WideInteger value = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return {};
    value = value * 10 + (digit - '0');
  }
  return of_wide(is_negative ? -value : value);
}

Value Value::of_header(const protocol::FieldValue& value) {
  if (value.is_text()) return of_text(value.payload);
  if (const auto whole = value.integer()) return of_integer(*whole);
  if (const auto number = value.number()) return of_real(*number);
  if (const auto boolean = value.boolean()) return of_boolean(*boolean);
  // Only a value that was read from a table points into it.
  if (value.is_void()) return value.payload.data() == nullptr ? Value() : of_null();
  if (value.type != 'D') return {Kind::kOpaque};
  // Both numbers are exact, so the quotient is the double that the same digits in a rule give.
  const auto digits = static_cast<std::int32_t>(protocol::load_u32(value.payload.data() + 1));
  return of_real(digits / std::pow(10.0, static_cast<std::uint8_t>(value.payload[0])));
}

}  // namespace leveret::config::rule
