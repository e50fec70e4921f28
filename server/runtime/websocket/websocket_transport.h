#pragma once

#include <cstddef>
#include <memory>

#include "config/protocol_settings.h"
#include "server/runtime/net/transport.h"

namespace leveret::server::websocket {

// The largest upgrade request, in bytes. Browsers send the cookies of the broker's host in it.
inline constexpr std::size_t kUpgradeRequestMax = std::size_t{16} * 1024;

// Returns the byte stream that a WebSocket on `socket` carries. The first calls of read() answer
// the upgrade request, so the owner's handshake timeout covers it. A refused request or an invalid
// frame ends the stream with kLost, and problem() gives the reason. An idle connection holds no
// buffer. `settings` are kept until the upgrade is answered.
std::unique_ptr<Transport> serve_over(std::unique_ptr<Transport> socket,
                                      config::ListenerProtocol carried,
                                      std::shared_ptr<const config::WebSocketSettings> settings);

}  // namespace leveret::server::websocket
