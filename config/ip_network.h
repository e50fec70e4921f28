#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace leveret::config {

// A range of IP addresses. IPv4 is held in its mapped form, ::ffff:a.b.c.d.
struct IpNetwork {
  // Reads ADDRESS or ADDRESS/BITS. Empty: the text is neither.
  static std::optional<IpNetwork> parse(std::string_view text);
  // False if `host` is not an IP address.
  bool contains(std::string_view host) const;

  std::array<std::uint8_t, 16> bytes = {};
  unsigned prefix_bits = 128;
};

}  // namespace leveret::config
