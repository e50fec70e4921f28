#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/field_table.h"
#include "protocol/properties.h"
#include "queue/message.h"

namespace leveret::queue {

// What a copy of a message has in place of the original's; see Message::Parts.
struct Changes {
  std::optional<std::string_view> exchange = {};
  std::optional<std::string_view> routing_key = {};
  std::optional<std::string_view> properties = {};
  std::optional<std::uint8_t> priority = {};
  std::optional<std::int64_t> expiration_ms = {};
  // Not taken from the original, so that a copy acts for no user unless its maker says so.
  bool verified_sender = false;
};
// The one place that makes a message out of another: body and persistence stay.
MessageRef rebuilt(const Message& message, const Changes& changes);

// A copy of the message with this user_id, for which has_verified_sender() is true.
MessageRef with_verified_sender(const Message& message, std::string_view user);
// For a message that somebody else sends on: the message itself, or a copy for which
// has_verified_sender() is false.
inline MessageRef without_verified_sender(const MessageRef& message) {
  return message->has_verified_sender() ? rebuilt(*message, {}) : message;
}

// A copy of the message. REQUIRES: delivery mode, priority and expiration are its own.
MessageRef with_properties(const Message& message, const protocol::BasicProperties& properties);
// A copy of the message with these headers in place of its own.
MessageRef with_headers(const Message& message, protocol::FieldTable headers);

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
