#include "server/core/queues/publish/delayed_message.h"

#include <limits>

#include "exchange/extra_keys.h"
#include "exchange/types/delayed.h"
#include "queue/message/expiration.h"
#include "queue/message/message_editor.h"

namespace leveret::server {
namespace {

// Of a page of messages as many as possible should be due when the first is. 256 of these are 43
// minutes; what is due later shares a priority with what is due sooner.
constexpr std::int64_t kTogetherMs = 10000;

// The headers as they go on: the delay negated, an integer whatever it was; BCC not for receivers.
std::string headers_after(protocol::FieldTable headers) {
  protocol::FieldTableBuilder after;
  for (const auto& entry : headers) {
    if (entry.name == exchange::kBcc) continue;
    const std::int64_t ms =
        entry.name == exchange::kDelayHeader ? exchange::delay_of(entry.value) : 0;
    if (ms == 0) {
      after.value(entry.name, entry.value);
    } else if (ms <= std::numeric_limits<std::int32_t>::max()) {
      after.int32(entry.name, static_cast<std::int32_t>(-ms));
    } else {
      after.int64(entry.name, -ms);
    }
  }
  return after.take();
}

}  // namespace

std::string delay_queue_name(std::string_view exchange) {
  return std::string(kDelayQueuePrefix) + std::string(exchange);
}

queue::MessageRef hold_back(const queue::Message& message, std::int64_t wall_ms) {
  const std::int64_t delay_ms = exchange::delay_of(headers_of(message));
  const auto priority = static_cast<std::uint8_t>((wall_ms + delay_ms) / kTogetherMs % 256);
  return rebuilt(message, {.priority = priority,
                           .expiration_ms = delay_ms,
                           .verified_sender = message.has_verified_sender()});
}

Resumed resume(const queue::Message& held) {
  Resumed resumed;
  queue::MessageEditor properties(held);
  if (properties.headers) {
    // Both headers were arrays when the message came.
    static_cast<void>(
        exchange::read_extra_keys(*properties.headers, exchange::kCc, &resumed.extra_keys));
    static_cast<void>(
        exchange::read_extra_keys(*properties.headers, exchange::kBcc, &resumed.extra_keys));
    resumed.headers = headers_after(*properties.headers);
    properties.headers = protocol::FieldTable(resumed.headers);
  }
  std::int64_t expiration_ms = -1;
  // The expiration was checked when the message came, and counts from now on.
  if (properties.expiration) {
    static_cast<void>(queue::parse_expiration(*properties.expiration, &expiration_ms));
  }
  resumed.message = properties.build({.priority = properties.priority.value_or(0),
                                      .expiration_ms = expiration_ms,
                                      .verified_sender = held.has_verified_sender()});
  return resumed;
}

}  // namespace leveret::server
