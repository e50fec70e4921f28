#pragma once

#include <cstdint>
#include <string_view>

#include "queue/message.h"
#include "server/management/api/call.h"

namespace leveret::server {

// What the headers of a kept message say about its discard. The members are views into the message.
// They can be trusted only in the queue of discarded messages.
struct RecordedDiscard {
  explicit RecordedDiscard(const queue::Message& message);

  // The source is the queue that had the message, or else the exchange that could not route it.
  std::string_view source() const { return queue_name.empty() ? exchange : queue_name; }
  std::string_view kind() const { return queue_name.empty() ? "exchange" : "queue"; }
  void write(JsonWriter& out) const;

  std::string_view reason;
  std::string_view queue_name;  // empty if the message reached none
  std::string_view exchange;    // "amq.default" for the default exchange
  std::string_view user;
  std::int64_t time_ms = 0;  // since 1970
};

// Whether the vhost has a queue of discarded messages that this user may read.
bool sees_discarded_messages(Call& call, const std::string& vhost);

}  // namespace leveret::server
