#pragma once

#include <functional>
#include <optional>

#include "protocol/base/clock.h"
#include "queue/message/message.h"

namespace leveret::queue {

// What a consumer changes about the messages that it requeues or rejects.
struct Amendment {
  // Returns a copy with other headers, or null to leave the message as it is. The body, the
  // priority and the expiration must stay. It runs on the queue's thread, and may be empty.
  std::function<MessageRef(const Message&)> edit = {};
  // Replaces the queue's own delay before a retry. A time in the past means no delay.
  std::optional<MonotonicMs> retry_at = {};
};

}  // namespace leveret::queue
