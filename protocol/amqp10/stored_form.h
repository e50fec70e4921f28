#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Inside the broker, a message of AMQP 1.0 has 0-9-1 properties and a body like any other. Its
// trailer has the remaining bytes that are needed to send it on unchanged.
// queue/store/LOG_FORMAT.md shows the layout.
namespace leveret::protocol::amqp10 {

struct StoredForm {
  std::string_view properties;  // of AMQP 0-9-1, encoded
  std::string_view body;
  std::string_view trailer;  // empty for a message of another protocol
};

// The values are stored.
enum class TrailerKind : std::uint8_t {
  kAnnotationsOnly = 0,  // The message came through another protocol.
  kPrefixedBody = 1,     // The body sections are `body_starts` followed by the body.
  kJoinedData = 2,       // The body is the content of several data sections.
};

struct Trailer {
  // Returns nothing if the parts do not fit the size of the trailer or that of the body.
  // It does not look into the sections.
  static std::optional<Trailer> parse(std::string_view bytes, std::size_t body_size);
  // Replaces the content of *out, to which no member may point.
  void encode(std::string* out) const;

  TrailerKind kind = TrailerKind::kAnnotationsOnly;
  std::string_view annotations = {};  // a map without a descriptor, or empty
  // The other parts are as the publisher encoded them.
  std::string_view properties_section = {};
  std::string_view application_section = {};
  std::string_view body_starts = {};  // With kJoinedData, it has one DataStart for each section.
  std::string_view footer = {};
};

// A data section without its content.
struct DataStart {
  // Cuts one off the front of *rest. Returns nothing at the end or at malformed bytes.
  static std::optional<DataStart> cut(std::string_view* rest);
  // REQUIRES: `bytes` is shorter than 256.
  void append_to(std::string* out) const;

  std::string_view bytes;
  std::uint32_t content_size = 0;
};

// For a trailer from outside: whether it and the body are exactly the sections that it claims.
bool is_valid_trailer(std::string_view bytes, std::string_view body);

// With this `type` property, the body consists of encoded AMQP 1.0 sections.
inline constexpr std::string_view kEncodedBodyType = "amqp-1.0";
// MQTT has no `type`, and uses this content type instead.
inline constexpr std::string_view kEncodedBodyContentType = "message/vnd.rabbitmq.amqp";

// What rules read as the body: the content of an amqp-value that is a string or a binary, such as
// a JMS TextMessage, and otherwise `body` itself. `properties` are those of AMQP 0-9-1, encoded.
std::string_view unwrapped_body(std::string_view properties, std::string_view body);

}  // namespace leveret::protocol::amqp10
