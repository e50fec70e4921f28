#include "protocol/deduplication_value.h"

#include <bit>
#include <cstdint>

#include "protocol/base/crypto.h"

namespace leveret::protocol {
namespace {

constexpr std::size_t kLiteralValueMax = 128;
constexpr char kDigestKind = 'H';

std::string value_of_bytes(std::string_view bytes) {
  if (bytes.size() <= kLiteralValueMax) return "S" + std::string(bytes);
  return kDigestKind + sha256(bytes);
}

std::string with_bits(char kind, std::uint64_t bits) {
  std::string value(1, kind);
  for (; bits != 0; bits >>= 8) value.push_back(static_cast<char>(bits & 0xFF));
  return value;
}

}  // namespace

std::optional<std::string> deduplication_value(FieldTable headers) {
  const auto header = headers.find(kDeduplicationHeader);
  if (!header) return std::nullopt;
  switch (header->type) {
    case 'S':
    case 'x':
      return value_of_bytes(header->payload);
    case 't':
      return header->boolean().value_or(false) ? "t1" : "t0";
    case 'V':
      return "V";
    default:
      break;
  }
  if (const auto integer = header->integer()) {
    return with_bits('I', static_cast<std::uint64_t>(*integer));
  }
  if (header->type == 'f' || header->type == 'd') {
    return with_bits('d', std::bit_cast<std::uint64_t>(*header->number()));
  }
  return std::nullopt;
}

bool is_deduplication_digest(std::string_view value) {
  return value.starts_with(kDigestKind);
}

}  // namespace leveret::protocol
