#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "server/links/transfer/link_context.h"

namespace leveret::server {

// How much a queue of this broker can take before it drops or refuses a message.
struct DestinationRoom {
  std::int64_t messages = 0;
  std::int64_t body_bytes = 0;
  bool has_alarm = false;           // the broker blocks publishers
  bool has_idle_consumers = false;  // the queue has consumers, and no ready message
};

// `room` may be read once `is_complete` is true.
struct DestinationRoomAnswer {
  DestinationRoom room;
  std::atomic<bool> is_complete{false};
};

// Asks the queue's loop, and wakes the link when the answer is complete. A missing queue has
// unlimited room, so that the link notices its absence by publishing. Any thread.
std::shared_ptr<const DestinationRoomAnswer> ask_destination_room(const LinkContext& context,
                                                                  const std::string& vhost,
                                                                  const std::string& queue);

}  // namespace leveret::server
