#include "config/rule/addresses.h"

#include <arpa/inet.h>
#include <array>

#include "protocol/base/words.h"

namespace leveret::config::rule {

bool write_address_key(std::string_view text, char* out) {
  constexpr std::string_view kMappedPrefix("\0\0\0\0\0\0\0\0\0\0\xFF\xFF", 12);
  std::array<char, INET6_ADDRSTRLEN> terminated{};
  if (text.size() >= terminated.size() || text.find('\0') != text.npos) return false;
  text.copy(terminated.data(), text.size());
  char* address = out + 1;
  kMappedPrefix.copy(address, kMappedPrefix.size());
  if (inet_pton(AF_INET, terminated.data(), address + kMappedPrefix.size()) != 1 &&
      inet_pton(AF_INET6, terminated.data(), address) != 1)
    return false;
  out[0] = std::string_view(address, kMappedPrefix.size()) == kMappedPrefix ? '4' : '6';
  return true;
}

std::optional<std::pair<std::string, std::string>> network_keys(std::string_view text) {
  const auto [address, length] = split_at(text, '/');
  const unsigned width = address.find(':') == address.npos ? 32 : 128;
  const std::optional<unsigned> bits = address == text ? width : whole_number<unsigned>(length);
  std::string first(kAddressKeyBytes, '\0');
  if (!bits || *bits > width || !write_address_key(address, first.data())) return std::nullopt;
  std::string last = first;
  for (unsigned bit = 0; bit < width - *bits; ++bit) {
    const std::size_t at = kAddressKeyBytes - 1 - bit / 8;
    first[at] = static_cast<char>(first[at] & ~(1 << bit % 8));
    last[at] = static_cast<char>(last[at] | 1 << bit % 8);
  }
  return std::pair(first, last);
}

}  // namespace leveret::config::rule
