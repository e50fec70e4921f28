#pragma once

#include <cstdint>

#include "queue/message/message_view.h"

// The priorities that RabbitMQ 4 gives a quorum queue without any argument; see
// QueueSettings::implicit_priorities.
namespace leveret::queue {

inline constexpr std::uint8_t kImplicitPriorityMax = 31;
inline constexpr std::uint8_t kImplicitPriorityDefault = 4;

// The priority of a message, before it is limited to kImplicitPriorityMax. Message::priority() is 0
// both for that value and for none, so the property flags decide.
inline std::uint8_t implicit_priority_of(const Message& message) {
  if (message.priority() != 0) return message.priority();
  return has_property(message, Property::kPriority) ? 0 : kImplicitPriorityDefault;
}

}  // namespace leveret::queue
