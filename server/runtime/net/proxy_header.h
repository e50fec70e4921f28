#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "server/runtime/net/peer.h"

namespace leveret::server {

// What a load balancer sends before its client's bytes: the PROXY protocol, version 1 or 2.
struct ProxyHeader {
  static constexpr std::size_t kBytesMax = 4096;
  enum class Status : std::uint8_t { kIncomplete, kComplete, kMalformed };

  Status status = Status::kIncomplete;
  std::size_t bytes = 0;
  // Empty for a connection of the balancer itself, or of a client without an IP address.
  std::optional<Peer> client = {};
};

// `input` may contain more bytes after the header.
ProxyHeader parse_proxy_header(std::string_view input);

}  // namespace leveret::server
