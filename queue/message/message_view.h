#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/limits.h"
#include "protocol/properties.h"
#include "queue/message/message.h"

namespace leveret::queue {

// The decoded properties of a message. Texts and tables point into the message, so they stay valid
// after the view is destroyed. It allocates nothing. Any thread.
struct MessageView : protocol::BasicProperties {
  explicit MessageView(const Message& message) {
    protocol::parse_properties(message.properties(), this);
  }
};

// The values are bits in the first byte of the property flags.
enum class Property : std::uint8_t { kHeaders = 0x20, kPriority = 0x08, kReplyTo = 0x02 };

// Decodes nothing, so it is cheap enough for every delivery.
inline bool has_property(const Message& message, Property property) {
  constexpr std::size_t kFlagsAt = protocol::kFrameHeaderBytes + protocol::kContentHeaderFixedBytes;
  return (message.before_body()[message.header_frame_at() + kFlagsAt] &
          static_cast<int>(property)) != 0;
}

// Empty if the message has no headers.
inline protocol::FieldTable headers_of(const Message& message) {
  return has_property(message, Property::kHeaders) ? MessageView(message).header_table()
                                                   : protocol::FieldTable();
}

}  // namespace leveret::queue
