#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "protocol/base/ids.h"

namespace leveret::server {

// Where a session is in its life. It only moves down this list, and has consumers and
// unacknowledged messages only while it is open.
enum class SessionLife : std::uint8_t {
  kHandshake,  // up to connection.open-ok
  kOpen,
  kClosing,  // the client has sent connection.close, and what it held goes back to its queues

  // In these three the socket lingers until the client closes it, or a time is up.
  kClosed,   // connection.close-ok is the last of the output
  kRefused,  // the broker has ended the handshake
  kFailed,   // the broker has sent connection.close

  kEnded,  // the socket is closed, and the session goes with this turn
};

// A session at one moment, for another thread.
struct SessionState {
  ConnectionId id;
  std::uint16_t loop = 0;
  SessionLife life = SessionLife::kHandshake;
  std::string name;
  std::string user;              // empty before the login
  std::string vhost;             // empty before connection.open
  bool blocked = false;          // by an alarm
  std::size_t output_bytes = 0;  // that wait for the client
  std::size_t channels = 0;
  std::size_t consumers = 0;
  std::size_t unacked = 0;
};

}  // namespace leveret::server
