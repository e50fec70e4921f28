#pragma once

#include <cstdint>

namespace leveret::server {

// Why the broker does not read the socket of a client. server/core/README.md gives the thresholds.
enum class InputHold : std::uint8_t {
  kNone,
  kPause,          // A request waits for another thread.
  kThrottle,       // An alarm, a full vhost or a rate limit.
  kSlowDisk,       // The loop's writes are behind.
  kOwnBacklog,     // The client's own messages are being written to pages.
  kUnreadReplies,  // The client adds to the replies that others have not read.
  kLargeMessage,   // Large incomplete messages take turns.
  kOtherLoop,      // Another loop has not taken the client's messages yet.
};

}  // namespace leveret::server
