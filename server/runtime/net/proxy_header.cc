#include "server/runtime/net/proxy_header.h"

#include <arpa/inet.h>
#include <array>
#include <string>
#include <vector>

#include "protocol/base/words.h"
#include "protocol/big_endian.h"

namespace leveret::server {
namespace {

using ProxyStatus = ProxyHeader::Status;

std::string host_text(int family, const void* address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  return inet_ntop(family, address, text.data(), text.size());
}

Peer proxied(int family, const void* from, std::uint16_t port, const void* to,
             std::uint16_t own_port) {
  const std::string host = host_text(family, from);
  return {host,   port, host_text(family, to), own_port, host.starts_with("127.") || host == "::1",
          nullptr};
}

ProxyHeader parse_proxy_line(std::string_view input) {
  constexpr std::size_t kLineMax = 107;
  const std::size_t end = input.substr(0, kLineMax).find("\r\n");
  if (end == input.npos)
    return {input.size() < kLineMax ? ProxyStatus::kIncomplete : ProxyStatus::kMalformed};
  const std::vector<std::string> words = split_words(input.substr(0, end), " ");
  if (words.size() >= 2 && words[1] == "UNKNOWN") return {ProxyStatus::kComplete, end + 2};
  if (words.size() != 6 || (words[1] != "TCP4" && words[1] != "TCP6"))
    return {ProxyStatus::kMalformed};
  const int family = words[1] == "TCP4" ? AF_INET : AF_INET6;
  in6_addr from{};
  in6_addr to{};
  const auto port = whole_number<std::uint16_t>(words[4]);
  const auto own_port = whole_number<std::uint16_t>(words[5]);
  if (inet_pton(family, words[2].c_str(), &from) != 1 ||
      inet_pton(family, words[3].c_str(), &to) != 1 || !port || !own_port) {
    return {ProxyStatus::kMalformed};
  }
  return {ProxyStatus::kComplete, end + 2, proxied(family, &from, *port, &to, *own_port)};
}

// The signature is followed by version and command, family and transport, and the size of the rest.
ProxyHeader parse_proxy_block(std::string_view input) {
  constexpr std::size_t kFixed = 16;
  constexpr char kLocal = 0x20, kProxy = 0x21, kTcp4 = 0x11, kTcp6 = 0x21;
  if (input.size() < kFixed) return {};
  const char command = input[12];
  const char kind = input[13];
  const std::size_t bytes = kFixed + protocol::load_u16(input.data() + 14);
  if ((command != kLocal && command != kProxy) || bytes > ProxyHeader::kBytesMax)
    return {ProxyStatus::kMalformed};
  if (input.size() < bytes) return {};
  if (command == kLocal || (kind != kTcp4 && kind != kTcp6)) return {ProxyStatus::kComplete, bytes};
  const std::size_t width = kind == kTcp4 ? 4 : 16;
  if (bytes < kFixed + 2 * width + 4) return {ProxyStatus::kMalformed};
  const char* from = input.data() + kFixed;
  const char* ports = from + 2 * width;
  return {ProxyStatus::kComplete, bytes,
          proxied(kind == kTcp4 ? AF_INET : AF_INET6, from, protocol::load_u16(ports), from + width,
                  protocol::load_u16(ports + 2))};
}

}  // namespace

ProxyHeader parse_proxy_header(std::string_view input) {
  const auto may_be = [input](std::string_view start) {
    return start.starts_with(input.substr(0, start.size()));
  };
  if (may_be("PROXY ")) return parse_proxy_line(input);
  if (may_be({"\r\n\r\n\0\r\nQUIT\n", 12})) return parse_proxy_block(input);
  return {ProxyStatus::kMalformed};
}

}  // namespace leveret::server
