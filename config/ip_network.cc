#include "config/ip_network.h"

#include <arpa/inet.h>
#include <string>

#include "protocol/base/words.h"

namespace leveret::config {

std::optional<IpNetwork> IpNetwork::parse(std::string_view text) {
  const auto [host, length] = split_at(text, '/');
  const bool is_v4 = host.find(':') == host.npos;
  const std::string mapped = std::string(is_v4 ? "::ffff:" : "").append(host);
  IpNetwork network;
  if ((is_v4 && host.find('.') == host.npos) ||
      inet_pton(AF_INET6, mapped.c_str(), network.bytes.data()) != 1)
    return std::nullopt;
  if (host == text) return network;
  const unsigned width = is_v4 ? 32 : 128;
  const auto bits = whole_number<unsigned>(length);
  if (!bits || *bits > width) return std::nullopt;
  network.prefix_bits -= width - *bits;
  return network;
}

bool IpNetwork::contains(std::string_view host) const {
  const auto other = parse(split_at(host, '%').first);
  for (unsigned bit = 0; other && bit < prefix_bits; ++bit) {
    if (((bytes[bit / 8] ^ other->bytes[bit / 8]) & (0x80 >> (bit % 8))) != 0) return false;
  }
  return other.has_value();
}

}  // namespace leveret::config
