#pragma once

#include <cstdint>

#include "queue/message.h"

// The priorities that RabbitMQ 4 gives a quorum queue without any argument; see
// QueueSettings::implicit_priorities.
namespace leveret::queue {

inline constexpr std::uint8_t kImplicitPriorityMax = 31;
inline constexpr std::uint8_t kImplicitPriorityDefault = 4;

// The priority of a message, before it is limited to kImplicitPriorityMax. Message::priority() is 0
// both for that value and for none, so the property flags decide.
inline std::uint8_t implicit_priority_of(const Message& message) {
  constexpr unsigned kPriorityFlag = 0x08;  // in the first byte
  if (message.priority() != 0) return message.priority();
  const auto flags = static_cast<unsigned char>(message.properties().front());
  return (flags & kPriorityFlag) != 0 ? 0 : kImplicitPriorityDefault;
}

}  // namespace leveret::queue
