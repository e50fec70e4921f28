#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "server/frontends/amqp10/link.h"

namespace leveret::server::amqp10 {

using MessagePieces = std::array<std::string_view, 3>;

// The earlier deliveries of a message from its present queue; see queue::Entry.
struct Attempts {
  bool redelivered = false;
  std::uint32_t delivery_count = 0;
  std::uint16_t plain_returns = 0;
};

// Encodes a message for OutgoingLink::send(). The
// result is valid until the next call on this thread. It is empty if the message exceeds the
// client's max-message-size, and the link has then failed.
std::optional<MessagePieces> encode_for(OutgoingLink& link, const queue::Message& message,
                                        const Attempts& attempts = {});

}  // namespace leveret::server::amqp10
