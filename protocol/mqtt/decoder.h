#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/mqtt/packets.h"

// Decodes what an MQTT client sends. Every function accepts any bytes. A fault means that the
// specification tells the server to close the connection. *out is then incomplete.
namespace leveret::protocol::mqtt {

struct Frame {
  enum class Status : std::uint8_t {
    kNoHeader,  // the other fields are not set
    kNoBody,    // `body` is not set
    kComplete,
    kMalformed,  // the remaining length has more than four bytes
  };
  Status status = Status::kNoHeader;
  PacketType type = PacketType::kConnect;  // may be no enumerator
  std::uint8_t flags = 0;
  std::size_t size = 0;  // of the complete packet, in bytes
  std::string_view body = {};
};

// Looks at the first packet of `input`.
Frame peek_frame(std::string_view input);

// These require a complete frame of their type.

// out->version is set as soon as it is known, so that a fault can be answered in that version.
Fault decode_connect(const Frame& frame, Connect* out);
Fault decode_publish(const Frame& frame, Version version, Publish* out);
Fault decode_ack(const Frame& frame, Version version, Ack* out);
// For SUBSCRIBE and UNSUBSCRIBE. More than `entries_max` filters are a fault.
Fault decode_subscribe(const Frame& frame, Version version, std::size_t entries_max,
                       Subscribe* out);
Fault decode_disconnect(const Frame& frame, Version version, Disconnect* out);
Fault decode_ping(const Frame& frame);

// Takes the first property off *rest. False: there is none, or it is malformed.
bool next_property(std::string_view* rest, Property* out);

// Whether MQTT allows the text as a string: UTF-8 without U+0000, and at most 65,535 bytes.
bool is_valid_string(std::string_view text);
// Whether every client must accept it: it is valid, and has no control character or noncharacter.
// Several libraries close the connection otherwise (MQTT 5, 1.5.4).
bool is_safe_string(std::string_view text);

}  // namespace leveret::protocol::mqtt
