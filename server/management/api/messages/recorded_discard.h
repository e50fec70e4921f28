#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "queue/message/message_view.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/management/api/call.h"

namespace leveret::server {

// What the headers of a kept message say about its discard. The members are views into the message.
// They can be trusted only in the queue of discarded messages.
struct RecordedDiscard {
  explicit RecordedDiscard(const queue::Message& message) {
    for (const auto& [name, value] : headers_of(message)) {
      const std::string_view text = value.string().value_or("");
      if (name == kDiscardReasonHeader) reason = text;
      if (name == kDiscardQueueHeader) queue_name = text;
      if (name == kDiscardExchangeHeader) exchange = text.empty() ? "amq.default" : text;
      if (name == kDiscardUserHeader) user = text;
      if (name == kDiscardTimeHeader)
        time_ms = 1000 * std::clamp<std::int64_t>(value.integer().value_or(0), 0, INT64_MAX / 1000);
    }
  }

  // The source is the queue that had the message, or else the exchange that could not route it.
  std::string_view source() const { return queue_name.empty() ? exchange : queue_name; }
  std::string_view kind() const { return queue_name.empty() ? "exchange" : "queue"; }
  void write(JsonWriter& out) const {
    out.field("reason", reason).field("kind", kind()).field("source", source());
    out.field("time_ms", time_ms);
    if (!user.empty()) out.field("user", user);
  }

  std::string_view reason;
  std::string_view queue_name;  // empty if the message reached none
  std::string_view exchange;    // "amq.default" for the default exchange
  std::string_view user;
  std::int64_t time_ms = 0;  // since 1970
};

}  // namespace leveret::server
