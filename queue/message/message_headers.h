#pragma once

#include <cstdint>

#include "queue/message/message_editor.h"

namespace leveret::queue {

// Whether the frame with the message's properties is within a receiver's frame_max: unlike a body
// it cannot be cut.
inline bool header_fits(const Message& message, std::uint32_t frame_max) {
  return message.body_frame_at() - message.header_frame_at() <= frame_max;
}
// A copy whose header fits, because as many of the oldest entries of x-death as need be are left
// out: that list grows each time a message dies. If that is not enough, the other headers that
// dead-lettering and links have added are left out too. Null: it is too large without all of them.
// REQUIRES: it does not fit as it is.
MessageRef with_shorter_history(const Message& message, std::uint32_t frame_max);
// The message itself if its header fits, else with_shorter_history().
inline MessageRef fitted(const MessageRef& message, std::uint32_t frame_max) {
  return header_fits(*message, frame_max) ? message : with_shorter_history(*message, frame_max);
}
// Whether fitted() gives a message.
inline bool can_be_sent(const Message& message, std::uint32_t frame_max) {
  return header_fits(message, frame_max) || with_shorter_history(message, frame_max) != nullptr;
}

}  // namespace leveret::queue
