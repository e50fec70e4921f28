#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/properties.h"
#include "protocol/stomp/frame.h"
#include "protocol/stomp/frame_writer.h"

// Between the headers of STOMP frames and the properties of AMQP messages.
namespace leveret::protocol::stomp {

// Encodes the properties of the message of a SEND frame. `reply_queue`, unless it is empty,
// replaces the header reply-to.
MaybeError encode_send_properties(const Frame& send, std::string_view reply_queue,
                                  std::string* properties);

// Adds the properties of a message to a MESSAGE frame. Leaves out tables and arrays, and
// the message's own headers that have the name of one that the broker sets.
void write_properties(const BasicProperties& properties, FrameWriter& frame);

// What the headers message-id and ack of a MESSAGE frame stand for.
struct DeliveryId {
  std::uint32_t subscription = 0;  // a number that the connection has given to the subscription
  std::uint64_t tag = 0;           // counts the deliveries of the connection

  bool operator==(const DeliveryId&) const = default;
};

// Replaces *out. `session` makes the text unique across connections.
void format_delivery_id(std::string_view session, DeliveryId id, std::string* out);
// Reads the header of an ACK or NACK frame that names the message in this version.
MaybeError read_delivery_id(const Frame& frame, Version version, std::string_view session,
                            DeliveryId* id);

}  // namespace leveret::protocol::stomp
