#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace leveret::config::rule {

// IN_CIDR compares keys of IP addresses, in which each network is a range. A key is the character 4
// or 6, followed by the address as IPv6. ::ffff:a.b.c.d counts as IPv4.
inline constexpr std::size_t kAddressKeyBytes = 17;

// Writes kAddressKeyBytes to `out`. Returns false if the text is not an address.
bool write_address_key(std::string_view text, char* out);
// Returns the first and the last key of ADDRESS or ADDRESS/BITS, or nothing for any other text.
std::optional<std::pair<std::string, std::string>> network_keys(std::string_view text);

}  // namespace leveret::config::rule
