#pragma once

#include <string_view>

#include "queue/message/message_view.h"

// A gather with `all` counts one reply for each queue. The queues share one stored request, so each
// writes its identity into the reply address when the request leaves it. Any thread.
namespace leveret::server {

// The part of name_responder() for a message that has reply_to.
void name_responder_in_reply_to(std::string_view queue_name, queue::MessageRef* message);

// Replaces the request of such a gather by a copy of the same size. Other messages stay as they
// are, and so does a request that has already left another queue.
inline void name_responder(std::string_view queue_name, queue::MessageRef* message) {
  if (has_property(**message, queue::Property::kReplyTo)) [[unlikely]]
    name_responder_in_reply_to(queue_name, message);
}

}  // namespace leveret::server
