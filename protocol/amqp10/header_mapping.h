#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/amqp10/value.h"
#include "protocol/amqp10/writer.h"
#include "protocol/field_table.h"

// Which annotations and properties of AMQP 1.0 correspond to which headers and properties of 0-9-1.
// A delivery repeats this mapping to find out what the broker has changed, so stored messages
// depend on it.
namespace leveret::protocol::amqp10 {

inline constexpr std::string_view kCcAnnotation = "x-cc";
inline constexpr std::string_view kExchangeAnnotation = "x-exchange";
inline constexpr std::string_view kRoutingKeyAnnotation = "x-routing-key";
inline constexpr std::string_view kTypeAnnotation = "x-basic-type";
// These hold the results of id_header_of().
inline constexpr std::string_view kMessageIdHeader = "x-message-id";
inline constexpr std::string_view kCorrelationIdHeader = "x-correlation-id";
// A larger annotation gets no header.
inline constexpr std::size_t kAnnotationHeaderBytesMax = std::size_t{64} << 10;
// The converters release larger buffers before their next message.
inline constexpr std::size_t kConverterBytesKept = std::size_t{256} << 10;

// The name of an annotation's header. Empty: only 1.0 clients see the annotation.
std::string_view header_of_annotation(std::string_view key);
// `name` comes from header_of_annotation(). Returns false if no header can hold the value.
bool add_annotation_header(FieldTableBuilder& table, std::string_view name, const Value& value);
// The name of an application property's header. It is empty for names that would add routes, or
// that the broker sets itself.
std::string_view header_of_application_property(const Value& key);

bool is_annotation_header(const FieldTable::Entry& header);
// Writes a key and a value. REQUIRES: is_annotation_header().
void write_annotation(Writer& writer, const FieldTable::Entry& header);

// These return a 0-9-1 property, as a view of the value or of *scratch, if one can hold the value.
std::optional<std::string_view> short_text_of(const Value& value);
std::optional<std::string_view> id_property_of(const Value& id, std::string* scratch);
std::optional<std::string_view> reply_to_property_of(const Value& address, std::string* scratch);
// Only an id that is binary, or too long for a property, has a header.
std::optional<FieldValue> id_header_of(const Value& id);

// These reverse the functions above.
void write_id(Writer& writer, std::optional<std::string_view> property);
void write_reply_to(Writer& writer, std::optional<std::string_view> property);

inline constexpr std::string_view kAcquiredAnnotation = "x-acquired-count";

// In an x-death entry of an AMQP 1.0 message: its failed deliveries in all queues up to that death.
inline constexpr std::string_view kFailuresField = "delivery-count";
// That field of the newest entry, or 0.
std::uint32_t failures_before_death(const FieldValue& deaths);

}  // namespace leveret::protocol::amqp10
