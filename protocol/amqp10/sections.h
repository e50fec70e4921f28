#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/amqp10/value.h"

// The sections of an AMQP 1.0 message (section 3.2), as views of its bytes.
namespace leveret::protocol::amqp10 {

inline constexpr std::uint32_t kBodySectionsMax = 65536;
inline constexpr std::uint8_t kDefaultPriority = 4;

// The broker sets first-acquirer and delivery-count itself, so it does not read them.
struct MessageHeader {
  bool durable = false;
  std::optional<std::uint8_t> priority = {};
  std::optional<std::uint32_t> ttl_ms = {};
};

// A missing field is null. Only the type of user_id has been checked.
struct MessageProperties {
  // `section` is a properties section, or null.
  static MessageProperties of(const Value& section);

  Value message_id;
  Value user_id;
  Value to;
  Value subject;
  Value reply_to;
  Value correlation_id;
  Value content_type;
  Value content_encoding;
  Value absolute_expiry_time;
  Value creation_time;
  Value group_id;
  Value group_sequence;
  Value reply_to_group_id;
};

enum class BodyKind : std::uint8_t { kNone, kData, kSequence, kValue };

// All that a filter can ask about.
struct MessageMetadata {
  MessageHeader header;
  MessageProperties properties;
  Value application_properties;  // a map or null
};

struct Sections : MessageMetadata {
  // The content of the first body section, or null.
  Value body_value() const { return Value::of(body).inner(); }

  Value annotations;  // the message annotations: a map or null
  BodyKind body_kind = BodyKind::kNone;
  std::uint32_t body_sections = 0;
  // These are complete sections with their descriptors. A missing one is empty.
  std::string_view properties_section;
  std::string_view application_section;
  std::string_view body;
  std::string_view footer;
};

// The description of an amqp:decode-error, in static storage. No value means success.
using MessageError = std::optional<std::string_view>;

// Validates a message, in linear time and without allocation. The sections may come in any order,
// except that those of the body must be adjacent. The body may be missing.
[[nodiscard]] MessageError parse_sections(std::string_view message, Sections* out);

}  // namespace leveret::protocol::amqp10
