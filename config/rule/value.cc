#include "config/rule/value.h"

#include "protocol/big_endian.h"

namespace leveret::config::rule {

Value Value::of_unsigned(std::uint64_t value) {
  if (value <= INT64_MAX) return of_integer(static_cast<std::int64_t>(value));
  const auto rounded = static_cast<double>(value);
  return {Kind::kReal, static_cast<std::int64_t>(static_cast<long double>(value) - rounded),
          rounded};
}

Value Value::of_header(const protocol::FieldValue& value) {
  if (value.is_text()) return of_text(value.payload);
  if (const auto whole = value.integer()) return of_integer(*whole);
  if (const auto number = value.number()) return of_real(*number);
  if (const auto boolean = value.boolean()) return of_boolean(*boolean);
  if (value.type != 'D') return {value.is_void() ? Kind::kNull : Kind::kOpaque};
  // Both numbers are exact, so the quotient is the double that the same digits in a rule give.
  const auto digits = static_cast<std::int32_t>(protocol::load_u32(value.payload.data() + 1));
  return of_real(digits / std::pow(10.0, static_cast<std::uint8_t>(value.payload[0])));
}

}  // namespace leveret::config::rule
