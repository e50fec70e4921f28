#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "protocol/base/buffer.h"
#include "protocol/mqtt/packets.h"

// Appends the packets that an MQTT server sends to a buffer. `properties` come from
// append_property(), and are left out before version 5.
namespace leveret::protocol::mqtt {

// REQUIRES: the value fits the property's type.
void append_property(std::string* list, const Property& property);

// Before version 5, a reason without a return code of its own becomes "server unavailable".
void write_connack(Buffer& out, Version version, Reason reason, bool session_present,
                   std::string_view properties);

// The size of the complete PUBLISH packet, in bytes.
std::size_t publish_size(Version version, const Publish& publish);
// Writes all of the packet but its payload, which the caller appends. Publish::alias is not read.
// REQUIRES: publish_size() is at most kVarintMax.
void write_publish_header(Buffer& out, Version version, const Publish& publish);

// `type`: PUBACK, PUBREC, PUBREL or PUBCOMP.
void write_ack(Buffer& out, Version version, PacketType type, const Ack& ack);
// `type`: SUBACK or UNSUBACK.
void write_subscribe_ack(Buffer& out, Version version, PacketType type, std::uint16_t id,
                         std::span<const Reason> reasons);
void write_pingresp(Buffer& out);
// Version 5 only.
void write_disconnect(Buffer& out, Reason reason, std::string_view properties);

}  // namespace leveret::protocol::mqtt
