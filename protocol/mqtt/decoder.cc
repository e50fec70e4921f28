#include "protocol/mqtt/decoder.h"

#include <algorithm>
#include <cstring>
#include <initializer_list>

#include "protocol/mqtt/topics.h"
#include "protocol/utf8.h"

namespace leveret::protocol::mqtt {
namespace {

using enum PropertyId;

constexpr Fault kUnreadable{Reason::kMalformedPacket,
                            "a packet has the wrong length, or a string that is not UTF-8"};
constexpr Fault kWrongFlags{Reason::kMalformedPacket, "a packet has invalid flags"};
constexpr Fault kUnsafeTopic{Reason::kTopicNameInvalid,
                             "a topic has a control character or a Unicode noncharacter"};
constexpr Fault kZeroId{Reason::kProtocolError, "a packet has the packet identifier 0"};

// After the first failure, all reads return zero or nothing.
class FieldReader {
 public:
  explicit FieldReader(std::string_view input) : rest_(input) {}

  bool failed() const { return failed_; }
  std::string_view rest() const { return rest_; }
  bool is_complete() const { return !failed_ && rest_.empty(); }
  void fail() {
    failed_ = true;
    rest_ = {};
  }

  std::string_view bytes(std::size_t count) {
    if (count > rest_.size()) fail();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::uint32_t integer(std::size_t width) {
    std::uint32_t value = 0;
    for (const char c : bytes(width)) value = value << 8 | static_cast<std::uint8_t>(c);
    return value;
  }
  std::uint16_t two_bytes() { return static_cast<std::uint16_t>(integer(2)); }
  std::uint32_t varint() {
    std::uint32_t value = 0;
    for (int shift = 0; shift < 28; shift += 7) {
      const std::uint32_t digit = integer(1);
      value |= (digit & 0x7F) << shift;
      if (digit < 0x80) return value;
    }
    fail();
    return 0;
  }
  std::string_view binary() { return bytes(integer(2)); }
  std::string_view string() {
    const std::string_view text = binary();
    if (!is_valid_string(text)) fail();
    return text;
  }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

constexpr std::uint64_t set_of(std::initializer_list<PropertyId> ids) {
  std::uint64_t set = 0;
  for (const PropertyId id : ids) set |= std::uint64_t{1} << static_cast<int>(id);
  return set;
}

constexpr std::uint64_t kOfMessage =
    set_of({kPayloadFormat, kMessageExpiry, kContentType, kResponseTopic, kCorrelationData});
constexpr std::uint64_t kOfConnect =
    set_of({kSessionExpiry, kAuthenticationMethod, kAuthenticationData, kRequestProblemInformation,
            kRequestResponseInformation, kReceiveMaximum, kTopicAliasMaximum, kMaximumPacketSize});

Fault check_value(const Property& property) {
  switch (property.id) {
    case kPayloadFormat:
    case kRequestProblemInformation:
    case kRequestResponseInformation:
      if (property.number <= 1) return {};
      return {Reason::kProtocolError, "a property that must be 0 or 1 has another value"};
    case kSubscriptionId:
    case kReceiveMaximum:
    case kMaximumPacketSize:
      if (property.number != 0) return {};
      return {Reason::kProtocolError, "a property that must not be 0 is 0"};
    case kTopicAlias:
      if (property.number != 0) return {};
      return {Reason::kTopicAliasInvalid, "the topic alias is 0"};
    case kResponseTopic:
      if (is_valid_topic(property.text)) return {};
      return {Reason::kProtocolError, "the response topic is empty or has a wildcard"};
    default:
      return {};
  }
}

// Reads the length and the properties into *list, and checks them. User properties are always
// allowed.
Fault read_properties(FieldReader& reader, std::uint64_t allowed, std::string_view* list) {
  *list = reader.bytes(reader.varint());
  if (reader.failed()) return kUnreadable;
  std::uint64_t seen = 0;
  Property property;
  for (std::string_view rest = *list; !rest.empty();) {
    if (!next_property(&rest, &property))
      return {Reason::kMalformedPacket, "a property is unknown or malformed"};
    if (property.id == kUserProperty) continue;
    const std::uint64_t bit = set_of({property.id});
    if ((allowed & bit) == 0) {
      const bool known_here = property.id == kSubscriptionId;
      return {known_here ? Reason::kProtocolError : Reason::kMalformedPacket,
              "a property is not allowed in its packet"};
    }
    if ((seen & bit) != 0) return {Reason::kProtocolError, "a property appears twice"};
    seen |= bit;
    if (const Fault fault = check_value(property)) return fault;
  }
  return {};
}

std::optional<std::uint32_t> find_number(std::string_view list, PropertyId id) {
  for (Property property; next_property(&list, &property);) {
    if (property.id == id) return property.number;
  }
  return std::nullopt;
}

// MQTT 3.1 sets the DUP flag when it repeats these packets.
bool has_request_flags(const Frame& frame, Version version) {
  return frame.flags == 2 || (version == Version::k31 && frame.flags == 10);
}

Fault read_connect_properties(FieldReader& reader, Connect* out) {
  std::string_view list;
  if (const Fault fault = read_properties(reader, kOfConnect, &list)) return fault;
  out->session_expiry_s = find_number(list, kSessionExpiry).value_or(0);
  out->packet_max = find_number(list, kMaximumPacketSize).value_or(UINT32_MAX);
  out->receive_max =
      static_cast<std::uint16_t>(find_number(list, kReceiveMaximum).value_or(UINT16_MAX));
  out->topic_alias_max =
      static_cast<std::uint16_t>(find_number(list, kTopicAliasMaximum).value_or(0));
  out->has_authentication_method = find_number(list, kAuthenticationMethod).has_value();
  if (!out->has_authentication_method && find_number(list, kAuthenticationData))
    return {Reason::kProtocolError, "CONNECT has authentication data without a method"};
  return {};
}

Fault read_will(FieldReader& reader, std::uint32_t flags, Connect* out) {
  Publish will;
  will.qos = static_cast<std::uint8_t>(flags >> 3 & 3);
  will.retain = (flags & 0x20) != 0;
  if ((flags & 4) == 0) return will.qos != 0 || will.retain ? kWrongFlags : Fault();
  if (will.qos == 3) return kWrongFlags;
  if (out->version == Version::k5) {
    const std::uint64_t allowed = kOfMessage | set_of({kWillDelay});
    if (const Fault fault = read_properties(reader, allowed, &will.properties)) return fault;
    out->will_delay_s = find_number(will.properties, kWillDelay).value_or(0);
  }
  will.topic = reader.string();
  will.payload = reader.binary();
  if (reader.failed()) return kUnreadable;
  if (!is_valid_topic(will.topic))
    return {Reason::kTopicNameInvalid, "the will topic is empty or has a wildcard"};
  if (!is_safe_string(will.topic)) return kUnsafeTopic;
  out->will = will;
  return {};
}

Fault read_options(FieldReader& reader, Version version, Subscribe::Entry* entry) {
  const std::uint32_t bits = reader.integer(1);
  if ((bits & (version == Version::k5 ? 0xC0 : 0xFC)) != 0)
    return {Reason::kMalformedPacket, "a subscription has reserved options"};
  if ((bits & 3) == 3 || bits >> 4 == 3)
    return {Reason::kProtocolError, "a subscription has QoS 3 or retain handling 3"};
  entry->options.qos = static_cast<std::uint8_t>(bits & 3);
  entry->options.no_local = (bits & 4) != 0;
  entry->options.retain_as_published = (bits & 8) != 0;
  entry->options.retain_handling = static_cast<RetainHandling>(bits >> 4);
  if (entry->options.no_local && split_shared(entry->filter))
    return {Reason::kProtocolError, "a shared subscription has the option No Local"};
  return {};
}

// Whether all bytes are in the range from 0x20 to 0x7E. It tests eight at a time.
bool is_printable_ascii(std::string_view text) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  std::uint64_t word = 0;
  if (text.size() < sizeof word)
    return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
  for (std::size_t at = 0; at < text.size(); at += sizeof word) {
    std::memcpy(&word, text.data() + std::min(at, text.size() - sizeof word), sizeof word);
    if (((word | (word + kOnes) | (word - 0x20 * kOnes)) & 0x80 * kOnes) != 0) return false;
  }
  return true;
}

// REQUIRES: the text is one character in UTF-8.
bool is_safe_character(std::string_view text) {
  std::uint32_t code = static_cast<std::uint8_t>(text.front()) & (0xFFU >> text.size());
  for (const char c : text.substr(1)) code = code << 6 | (static_cast<std::uint8_t>(c) & 0x3FU);
  const bool is_control = code < 0x20 || (code >= 0x7F && code <= 0x9F);
  const bool is_noncharacter = (code >= 0xFDD0 && code <= 0xFDEF) || (code & 0xFFFE) == 0xFFFE;
  return !is_control && !is_noncharacter;
}

}  // namespace

bool is_valid_string(std::string_view text) {
  return text.size() <= kStringMax && valid_utf8(text) && text.find('\0') == text.npos;
}

bool is_safe_string(std::string_view text) {
  if (text.size() > kStringMax) return false;
  if (is_printable_ascii(text)) return true;
  while (!text.empty()) {
    const std::size_t size = utf8_character_size(text);
    if (size == 0 || !is_safe_character(text.substr(0, size))) return false;
    text.remove_prefix(size);
  }
  return true;
}

bool next_property(std::string_view* rest, Property* out) {
  if (rest->empty()) return false;
  FieldReader reader(*rest);
  *out = {static_cast<PropertyId>(reader.integer(1))};
  switch (out->id) {
    case kPayloadFormat:
    case kRequestProblemInformation:
    case kRequestResponseInformation:
      out->number = reader.integer(1);
      break;
    case kServerKeepAlive:
    case kReceiveMaximum:
    case kTopicAliasMaximum:
    case kTopicAlias:
      out->number = reader.integer(2);
      break;
    case kMessageExpiry:
    case kSessionExpiry:
    case kWillDelay:
    case kMaximumPacketSize:
      out->number = reader.integer(4);
      break;
    case kSubscriptionId:
      out->number = reader.varint();
      break;
    case kContentType:
    case kResponseTopic:
    case kAssignedClientId:
    case kAuthenticationMethod:
    case kReasonString:
      out->text = reader.string();
      break;
    case kCorrelationData:
    case kAuthenticationData:
      out->text = reader.binary();
      break;
    case kUserProperty:
      out->text = reader.string();
      out->value = reader.string();
      break;
    default:
      reader.fail();
  }
  *rest = reader.rest();
  return !reader.failed();
}

Frame peek_frame(std::string_view input) {
  std::size_t length = 0;
  for (std::size_t i = 1; i < input.size(); ++i) {
    const auto digit = static_cast<std::uint8_t>(input[i]);
    length |= std::size_t{digit & 0x7FU} << (7 * (i - 1));
    if (digit >= 0x80) {
      if (i == 4) return {Frame::Status::kMalformed};
      continue;
    }
    const auto first = static_cast<std::uint8_t>(input[0]);
    Frame frame{Frame::Status::kNoBody, static_cast<PacketType>(first >> 4),
                static_cast<std::uint8_t>(first & 15), i + 1 + length};
    if (input.size() < frame.size) return frame;
    frame.status = Frame::Status::kComplete;
    frame.body = input.substr(i + 1, length);
    return frame;
  }
  return {};
}

Fault decode_connect(const Frame& frame, Connect* out) {
  *out = {};
  FieldReader reader(frame.body);
  const std::string_view name = reader.binary();
  constexpr std::uint32_t kBridgeBit = 0x80;
  const std::uint32_t marked_level = reader.integer(1);
  const std::uint32_t level = marked_level & ~kBridgeBit;
  if (reader.failed() || (name != "MQTT" && name != "MQIsdp"))
    return {Reason::kMalformedPacket, "CONNECT has an unknown protocol name"};
  if (name == "MQTT" ? level != 4 && level != 5 : level != 3)
    return {Reason::kUnsupportedVersion, "CONNECT has an unknown protocol level"};
  out->version = static_cast<Version>(level);
  out->is_bridge = marked_level != level && out->version != Version::k5;
  const std::uint32_t flags = reader.integer(1);
  if (frame.flags != 0 || (flags & 1) != 0) return kWrongFlags;
  if (out->version != Version::k5 && (flags & 0xC0) == 0x40)
    return {Reason::kMalformedPacket, "CONNECT has a password without a user name"};
  out->clean_start = (flags & 2) != 0;
  out->keep_alive_s = reader.two_bytes();
  if (out->version == Version::k5) {
    if (const Fault fault = read_connect_properties(reader, out)) return fault;
  }
  out->client_id = reader.string();
  if (const Fault fault = read_will(reader, flags, out)) return fault;
  // In MQTT 3.1 the end of the packet takes precedence over these two flags.
  const auto has = [&](std::uint32_t flag) {
    return (flags & flag) != 0 && (out->version != Version::k31 || !reader.rest().empty());
  };
  if (has(0x80)) out->user = reader.string();
  if (has(0x40)) out->password = reader.binary();
  return reader.is_complete() ? Fault() : kUnreadable;
}

Fault decode_publish(const Frame& frame, Version version, Publish* out) {
  *out = {};
  out->qos = static_cast<std::uint8_t>(frame.flags >> 1 & 3);
  out->retain = (frame.flags & 1) != 0;
  out->dup = (frame.flags & 8) != 0;
  if (out->qos == 3 || (out->qos == 0 && out->dup)) return kWrongFlags;
  FieldReader reader(frame.body);
  out->topic = reader.binary();
  if (!is_safe_string(out->topic)) return is_valid_string(out->topic) ? kUnsafeTopic : kUnreadable;
  if (out->qos > 0) out->id = reader.two_bytes();
  if (reader.failed()) return kUnreadable;
  if (out->qos > 0 && out->id == 0) return kZeroId;
  if (version == Version::k5) {
    constexpr std::uint64_t kAllowed = kOfMessage | set_of({kTopicAlias});
    if (const Fault fault = read_properties(reader, kAllowed, &out->properties)) return fault;
    out->alias = static_cast<std::uint16_t>(find_number(out->properties, kTopicAlias).value_or(0));
  }
  out->payload = reader.rest();
  if (out->topic.empty()) {
    if (out->alias != 0) return {};
    return {Reason::kProtocolError, "PUBLISH has neither a topic nor a topic alias"};
  }
  if (is_valid_topic(out->topic)) return {};
  return {Reason::kTopicNameInvalid, "the topic of PUBLISH has a wildcard"};
}

Fault decode_ack(const Frame& frame, Version version, Ack* out) {
  *out = {};
  if (frame.type == PacketType::kPubrel ? !has_request_flags(frame, version) : frame.flags != 0)
    return kWrongFlags;
  FieldReader reader(frame.body);
  out->id = reader.two_bytes();
  if (version == Version::k5 && !reader.rest().empty()) {
    out->reason = static_cast<Reason>(reader.integer(1));
    if (std::string_view list; !reader.rest().empty()) {
      if (const Fault fault = read_properties(reader, set_of({kReasonString}), &list)) return fault;
    }
  }
  if (!reader.is_complete()) return kUnreadable;
  return out->id == 0 ? kZeroId : Fault();
}

Fault decode_subscribe(const Frame& frame, Version version, std::size_t entries_max,
                       Subscribe* out) {
  *out = {};
  if (!has_request_flags(frame, version)) return kWrongFlags;
  const bool subscribes = frame.type == PacketType::kSubscribe;
  FieldReader reader(frame.body);
  out->id = reader.two_bytes();
  if (reader.failed()) return kUnreadable;
  if (out->id == 0) return kZeroId;
  std::string_view list;
  if (version == Version::k5) {
    const std::uint64_t allowed = subscribes ? set_of({kSubscriptionId}) : 0;
    if (const Fault fault = read_properties(reader, allowed, &list)) return fault;
  }
  const std::uint32_t subscription_id = find_number(list, kSubscriptionId).value_or(0);
  if (reader.rest().empty()) return {Reason::kProtocolError, "a packet has no topic filter"};
  while (!reader.rest().empty()) {
    if (out->entries.size() == entries_max)
      return {Reason::kQuotaExceeded,
              "a packet has more filters than mqtt.subscriptions_per_client"};
    Subscribe::Entry entry{reader.string(), {.id = subscription_id}};
    if (const Fault fault = subscribes ? read_options(reader, version, &entry) : Fault())
      return fault;
    if (reader.failed()) return kUnreadable;
    if (const auto shared = split_shared(entry.filter); shared && shared->group.empty())
      return {Reason::kMalformedPacket, "the group name in $share/GROUP/FILTER is empty"};
    if (!is_valid_filter(entry.filter))
      return {Reason::kMalformedPacket, "a topic filter is empty or has a misplaced wildcard"};
    out->entries.push_back(entry);
  }
  return {};
}

Fault decode_disconnect(const Frame& frame, Version version, Disconnect* out) {
  *out = {};
  if (frame.flags != 0) return kWrongFlags;
  FieldReader reader(frame.body);
  if (version == Version::k5 && !reader.rest().empty()) {
    out->reason = static_cast<Reason>(reader.integer(1));
    if (std::string_view list; !reader.rest().empty()) {
      const std::uint64_t allowed = set_of({kSessionExpiry, kReasonString});
      if (const Fault fault = read_properties(reader, allowed, &list)) return fault;
      out->session_expiry_s = find_number(list, kSessionExpiry);
    }
  }
  return reader.is_complete() ? Fault() : kUnreadable;
}

Fault decode_ping(const Frame& frame) {
  if (frame.flags != 0) return kWrongFlags;
  return frame.body.empty() ? Fault() : kUnreadable;
}

}  // namespace leveret::protocol::mqtt
