#pragma once

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <string_view>
#include <sys/socket.h>

#include "server/runtime/net/transport.h"

namespace leveret::server::websocket {

inline constexpr std::string_view kUpgradeRequest =
    "GET /ws HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: mqtt\r\n"
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";

// A socket in memory that takes only `space` more bytes of output.
struct ScriptedSocket final : Transport {
  Result read(char* into, std::size_t room) override {
    const std::size_t bytes = std::min(room, input.size());
    std::memcpy(into, input.data(), bytes);
    input.erase(0, bytes);
    return {bytes, input.empty() ? Status::kWait : Status::kMore};
  }
  Result write(OutputQueue& queue) override {
    Result result;
    while (!queue.empty() && space > 0) {
      std::array<iovec, OutputQueue::kGatherMax> pieces{};
      queue.gather(&pieces);
      const std::size_t bytes = std::min(space, pieces[0].iov_len);
      output.append(static_cast<const char*>(pieces[0].iov_base), bytes);
      queue.consume(bytes);
      space -= bytes;
      result.bytes += bytes;
    }
    waiting = queue.size();
    if (waiting > 0) result.status = Status::kWait;
    return result;
  }
  void acknowledge() override {}
  void close() override {}
  Socket& socket() override { return unconnected; }
  const Peer& peer() const override { return client; }

  Socket unconnected{::socket(AF_UNIX, SOCK_STREAM, 0)};
  Peer client;
  std::string input, output;
  std::size_t space = SIZE_MAX;
  std::size_t waiting = 0;  // what the last write() had to leave
};

}  // namespace leveret::server::websocket
