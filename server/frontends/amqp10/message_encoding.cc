#include "server/frontends/amqp10/message_encoding.h"

#include <fmt/format.h>
#include <utility>

#include "protocol/amqp10/outgoing_message.h"
#include "protocol/base/large_scratch.h"
#include "queue/message/amqp10_message.h"
#include "server/frontends/amqp10/connection.h"

namespace leveret::server::amqp10 {

std::optional<MessagePieces> encode_for(OutgoingLink& link, const queue::Message& message,
                                        const Attempts& attempts) {
  thread_local wire::OutgoingMessage encoder;
  const wire::EncodedMessage encoded = encoder.encode(
      queue::stored_form_of(message),
      {.exchange = message.exchange(),
       .routing_key = message.routing_key(),
       .first_acquirer = !attempts.redelivered,
       .delivery_count = attempts.delivery_count - attempts.plain_returns,
       .mqtt_exchange = link.connection().settings().mqtt.exchange,
       .client_drops_expired = link.connection().agreement().is_qpid_jms,
       .wall_ms =
           link.connection().agreement().is_qpid_jms ? link.connection().loop().wall_ms() : 0,
       .acquired_count = attempts.delivery_count});
  if (encoded.before.size() > LargeScratch::kKeptBytes) {
    Loop& loop = link.connection().loop();
    loop.call_at(loop.now(),
                 [](Loop&) { const wire::OutgoingMessage freed = std::exchange(encoder, {}); });
  }
  const std::uint64_t limit = link.max_message_size();
  if (limit == 0 || encoded.size() <= limit)
    return MessagePieces{encoded.before, encoded.payload, encoded.after};
  link.fail(Error{condition::kMessageSizeExceeded,
                  fmt::format("message size ({} bytes) > maximum message size ({} bytes); raise "
                              "the receiver's max-message-size",
                              encoded.size(), limit)});
  return std::nullopt;
}

}  // namespace leveret::server::amqp10
