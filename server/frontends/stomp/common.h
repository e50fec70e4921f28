#pragma once

#include <cstdint>

#include "protocol/stomp/frame.h"

namespace leveret::server::stomp {

namespace wire = protocol::stomp;

class StompSession;

// What the handler of a frame has done with it. After refuse(), either value will do.
enum class Handled : std::uint8_t {
  kDone,
  // The frame stays in the input, and is handled again when the connection goes on. So a frame can
  // wait for a login, a declaration or a move to another loop without being copied.
  kRepeat,
};

}  // namespace leveret::server::stomp
