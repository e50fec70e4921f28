#include "config/rule/unpack.h"

#include <bit>
#include <cmath>

#include "protocol/base/words.h"

namespace leveret::config::rule {

namespace {

double from_half_precision(std::uint64_t bits) {
  const int exponent = static_cast<int>(bits >> 10 & 31);
  const auto mantissa = static_cast<double>(bits & 1023);
  double size =
      exponent == 0 ? std::ldexp(mantissa, -24) : std::ldexp(mantissa + 1024, exponent - 25);
  if (exponent == 31) size = mantissa == 0 ? INFINITY : NAN;
  return bits >> 15 != 0 ? -size : size;
}

}  // namespace

std::optional<PackedFormat> PackedFormat::parse(std::string_view text) {
  char prefix = '@';
  if (text.find_first_of("@=<>!") == 0) {
    prefix = text.front();
    text.remove_prefix(1);
  }
  if (text.empty()) return std::nullopt;
  const Order order = prefix == '>' || prefix == '!' ? Order::kBigEndian : Order::kLittleEndian;
  const char letter = text.back();
  text.remove_suffix(1);
  const std::uint32_t count = text.empty() ? 1 : whole_number<std::uint32_t>(text).value_or(0);
  if (count == 0 || (count > 1 && letter != 's')) return std::nullopt;
  if (letter == 's' || letter == 'c') return PackedFormat{Type::kText, Order::kLittleEndian, count};
  if (letter == '?') return PackedFormat{Type::kBoolean, order, 1};
  if (const std::size_t at = std::string_view("efd").find(letter); at != text.npos)
    return PackedFormat{Type::kFloat, order, 2U << at};
  const Type type = lower_case(letter) == letter ? Type::kSigned : Type::kUnsigned;
  if (lower_case(letter) == 'l') return PackedFormat{type, order, prefix == '@' ? 8U : 4U};
  if (const std::size_t at = std::string_view("bhiq").find(lower_case(letter)); at != text.npos)
    return PackedFormat{type, order, 1U << at};
  return std::nullopt;
}

Value PackedFormat::read(std::string_view data) const {
  if (data.size() < bytes) return {};
  data = data.substr(0, bytes);
  if (type == Type::kText) return Value::of_text(data.substr(0, data.find('\0')));
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < bytes; ++i)
    bits = bits << 8 |
           static_cast<unsigned char>(data[order == Order::kBigEndian ? i : bytes - 1 - i]);
  if (type == Type::kBoolean) return Value::of_boolean(bits != 0);
  if (type == Type::kUnsigned) return Value::of_wide(bits);
  if (type == Type::kSigned) {
    const unsigned unused = (64 - 8 * bytes) % 64;
    return Value::of_integer(static_cast<std::int64_t>(bits << unused) >> unused);
  }
  if (bytes == 2) return Value::of_real(from_half_precision(bits));
  return Value::of_real(bytes == 4 ? std::bit_cast<float>(static_cast<std::uint32_t>(bits))
                                   : std::bit_cast<double>(bits));
}

}  // namespace leveret::config::rule
