#include "protocol/mqtt/encoder.h"

#include "protocol/wire_writer.h"

namespace leveret::protocol::mqtt {
namespace {

// The type and flags, and a remaining length of four bytes.
constexpr std::size_t kFixedHeaderMax = 5;

std::size_t varint_size(std::size_t value) {
  return value < (1U << 7) ? 1 : value < (1U << 14) ? 2 : value < (1U << 21) ? 3 : 4;
}

void put_varint(WireCursor& cursor, std::size_t value) {
  for (; value >= 0x80; value >>= 7) cursor.octet(static_cast<std::uint8_t>(value | 0x80));
  cursor.octet(static_cast<std::uint8_t>(value));
}

void put_string(WireCursor& cursor, std::string_view text) {
  cursor.short_uint(static_cast<std::uint16_t>(text.size()));
  cursor.raw(text);
}

std::size_t properties_size(Version version, std::string_view properties) {
  return version == Version::k5 ? varint_size(properties.size()) + properties.size() : 0;
}

// Writes one packet. Its bytes are committed when the writer goes out of scope.
class PacketWriter : public WireCursor {
 public:
  // `length`: the remaining length. The caller appends its last `appended_later` bytes.
  PacketWriter(Buffer& out, PacketType type, unsigned flags, std::size_t length,
               std::size_t appended_later = 0)
      : WireCursor(out.prepare(kFixedHeaderMax + length - appended_later)),
        out_(out),
        start_(at()) {
    octet(static_cast<std::uint8_t>(static_cast<unsigned>(type) << 4 | flags));
    put_varint(*this, length);
  }
  PacketWriter(const PacketWriter&) = delete;
  PacketWriter& operator=(const PacketWriter&) = delete;
  ~PacketWriter() { out_.commit(static_cast<std::size_t>(at() - start_)); }

  void code(Reason reason) { octet(static_cast<std::uint8_t>(reason)); }
  void property_list(Version version, std::string_view list) {
    if (version != Version::k5) return;
    put_varint(*this, list.size());
    raw(list);
  }

 private:
  Buffer& out_;
  const char* const start_;
};

std::uint8_t connect_return_code(Reason reason) {
  switch (reason) {
    case Reason::kSuccess:
      return 0;
    case Reason::kUnsupportedVersion:
      return 1;
    case Reason::kClientIdNotValid:
      return 2;
    case Reason::kBadUserOrPassword:
      return 4;
    case Reason::kNotAuthorized:
      return 5;
    default:
      return 3;
  }
}

std::size_t publish_length(Version version, const Publish& publish) {
  return 2 + publish.topic.size() + (publish.qos > 0 ? 2 : 0) +
         properties_size(version, publish.properties) + publish.payload.size();
}

}  // namespace

void append_property(std::string* list, const Property& property) {
  const std::size_t before = list->size();
  // The id, and at most four bytes of integers or lengths.
  list->resize(before + 5 + property.text.size() + property.value.size());
  WireCursor cursor(list->data() + before);
  cursor.octet(static_cast<std::uint8_t>(property.id));
  switch (property.id) {
    case PropertyId::kPayloadFormat:
    case PropertyId::kRequestProblemInformation:
    case PropertyId::kRequestResponseInformation:
      cursor.octet(static_cast<std::uint8_t>(property.number));
      break;
    case PropertyId::kServerKeepAlive:
    case PropertyId::kReceiveMaximum:
    case PropertyId::kTopicAliasMaximum:
    case PropertyId::kTopicAlias:
      cursor.short_uint(static_cast<std::uint16_t>(property.number));
      break;
    case PropertyId::kMessageExpiry:
    case PropertyId::kSessionExpiry:
    case PropertyId::kWillDelay:
    case PropertyId::kMaximumPacketSize:
      cursor.long_uint(property.number);
      break;
    case PropertyId::kSubscriptionId:
      put_varint(cursor, property.number);
      break;
    default:
      put_string(cursor, property.text);
      if (property.id == PropertyId::kUserProperty) put_string(cursor, property.value);
  }
  list->resize(static_cast<std::size_t>(cursor.at() - list->data()));
}

void write_connack(Buffer& out, Version version, Reason reason, bool session_present,
                   std::string_view properties) {
  PacketWriter packet(out, PacketType::kConnack, 0, 2 + properties_size(version, properties));
  // MQTT 3.1 reserves this byte.
  packet.octet(session_present && version != Version::k31 ? 1 : 0);
  if (version != Version::k5) return packet.octet(connect_return_code(reason));
  packet.code(reason);
  packet.property_list(version, properties);
}

std::size_t publish_size(Version version, const Publish& publish) {
  const std::size_t length = publish_length(version, publish);
  return 1 + varint_size(length) + length;
}

void write_publish_header(Buffer& out, Version version, const Publish& publish) {
  const unsigned flags =
      (publish.dup ? 8U : 0U) | unsigned{publish.qos} << 1 | (publish.retain ? 1U : 0U);
  PacketWriter packet(out, PacketType::kPublish, flags, publish_length(version, publish),
                      publish.payload.size());
  put_string(packet, publish.topic);
  if (publish.qos > 0) packet.short_uint(publish.id);
  packet.property_list(version, publish.properties);
}

void write_ack(Buffer& out, Version version, PacketType type, const Ack& ack) {
  const bool has_reason = version == Version::k5 && ack.reason != Reason::kSuccess;
  PacketWriter packet(out, type, type == PacketType::kPubrel ? 2 : 0, has_reason ? 3 : 2);
  packet.short_uint(ack.id);
  if (has_reason) packet.code(ack.reason);
}

void write_subscribe_ack(Buffer& out, Version version, PacketType type, std::uint16_t id,
                         std::span<const Reason> reasons) {
  if (version != Version::k5 && type == PacketType::kUnsuback) reasons = {};
  PacketWriter packet(out, type, 0, 2 + properties_size(version, {}) + reasons.size());
  packet.short_uint(id);
  packet.property_list(version, {});
  for (const Reason reason : reasons)
    packet.code(version != Version::k5 && is_failure(reason) ? Reason::kUnspecifiedError : reason);
}

void write_pingresp(Buffer& out) {
  const PacketWriter packet(out, PacketType::kPingresp, 0, 0);
}

void write_disconnect(Buffer& out, Reason reason, std::string_view properties) {
  PacketWriter packet(out, PacketType::kDisconnect, 0,
                      1 + properties_size(Version::k5, properties));
  packet.code(reason);
  packet.property_list(Version::k5, properties);
}

}  // namespace leveret::protocol::mqtt
