#include "protocol/amqp10/incoming_message.h"

#include <algorithm>

#include "protocol/amqp10/field_values.h"
#include "protocol/amqp10/header_mapping.h"
#include "protocol/limits.h"

namespace leveret::protocol::amqp10 {
namespace {

// Room in the header frame for all properties but the headers, and for the broker's stamps.
constexpr std::size_t kBesideHeadersBytes = 2560;
// Exchanges may route by values of this size, so a message is refused rather than lose them.
constexpr std::size_t kAlwaysProjectedBytes = 256;

DataStart start_of_data(const Value& section) {
  const std::size_t size = section.payload().size();
  const std::string_view all = section.encoded();
  return {all.substr(0, all.size() - size), static_cast<std::uint32_t>(size)};
}

}  // namespace

MessageError IncomingMessage::convert(const Sections& sections, std::uint32_t frame_max,
                                      StoredForm* out) {
  // The standard demands a body, but its mapping for JMS has messages without one.
  if (sections.body_kind == BodyKind::kNone && !sections.annotations.find("x-opt-jms-msg-type"))
    return "missing_amqp_message_body: the message has no body section";
  // A shortened name could pass the check of user_id.
  if (sections.properties.user_id.payload().size() > kShortStringMax)
    return "the user-id of the message is longer than 255 bytes";
  if (sections.annotations.get(kCcAnnotation).payload().size() > kAnnotationHeaderBytesMax)
    return "the annotation x-cc is larger than 64 KiB";
  release_large_buffers();

  const std::size_t table_bytes_max = std::max(frame_max, kFrameMin) - kBesideHeadersBytes;
  std::size_t value_bytes_max = table_bytes_max;
  while (!project_headers(sections, value_bytes_max, table_bytes_max)) {
    value_bytes_max /= 4;
    if (value_bytes_max > kAlwaysProjectedBytes) continue;
    // This table is either complete, or so large that the message is refused.
    project_headers(sections, kAlwaysProjectedBytes, frame_max);
    break;
  }
  encode_properties(project_properties(sections), properties_);
  out->properties = properties_;

  Trailer trailer{.kind = TrailerKind::kPrefixedBody,
                  .properties_section = sections.properties_section,
                  .application_section = sections.application_section,
                  .footer = sections.footer};
  if (!sections.annotations.is_null()) trailer.annotations = sections.annotations.encoded();
  store_body(sections, &trailer, out);
  trailer.encode(&trailer_);
  out->trailer = trailer_;
  return std::nullopt;
}

void IncomingMessage::release_large_buffers() {
  if (properties_.capacity() + trailer_.capacity() + joined_body_.capacity() <= kConverterBytesKept)
    return;
  // Assigning an empty string would keep the memory.
  for (std::string* buffer : {&properties_, &trailer_, &joined_body_, &data_starts_})
    std::string().swap(*buffer);
  headers_.take();
}

void IncomingMessage::store_body(const Sections& sections, Trailer* trailer, StoredForm* out) {
  std::string_view body = sections.body;
  if (sections.body_kind != BodyKind::kData) {
    // As in RabbitMQ, an encoded body includes the footer.
    if (!body.empty() && body.data() + body.size() == sections.footer.data()) {
      body = {body.data(), body.size() + sections.footer.size()};
      trailer->footer = {};
    }
    out->body = body;
  } else if (sections.body_sections == 1) {
    trailer->body_starts = start_of_data(Value::of(body)).bytes;
    out->body = body.substr(trailer->body_starts.size());
  } else {
    joined_body_.clear();
    data_starts_.clear();
    for (Value section; cut_value(&body, &section);) {
      start_of_data(section).append_to(&data_starts_);
      joined_body_.append(section.payload());
    }
    trailer->kind = TrailerKind::kJoinedData;
    trailer->body_starts = data_starts_;
    out->body = joined_body_;
  }
}

BasicProperties IncomingMessage::project_properties(const Sections& sections) {
  BasicProperties to;
  if (!headers_.bytes().empty()) to.headers = FieldTable(headers_.bytes());
  if (sections.header.durable) to.delivery_mode = 2;
  to.priority = sections.header.priority;
  if (const auto ttl_ms = sections.header.ttl_ms)
    to.expiration = expiration_ = std::to_string(*ttl_ms);
  const bool is_encoded =
      sections.body_kind == BodyKind::kSequence || sections.body_kind == BodyKind::kValue;
  to.type =
      is_encoded ? kEncodedBodyType : short_text_of(sections.annotations.get(kTypeAnnotation));
  if (sections.properties_section.empty()) return to;

  const MessageProperties& from = sections.properties;
  to.message_id = id_property_of(from.message_id, &message_id_);
  to.correlation_id = id_property_of(from.correlation_id, &correlation_id_);
  to.reply_to = reply_to_property_of(from.reply_to, &reply_to_);
  to.content_type = short_text_of(from.content_type);
  to.content_encoding = short_text_of(from.content_encoding);
  to.app_id = short_text_of(from.group_id);
  if (!from.user_id.payload().empty()) to.user_id = from.user_id.payload();
  if (const std::int64_t ms = from.creation_time.timestamp().value_or(-1); ms >= 0)
    to.timestamp = static_cast<std::uint64_t>(ms / 1000);
  return to;
}

bool IncomingMessage::project_headers(const Sections& sections, std::size_t value_bytes_max,
                                      std::size_t table_bytes_max) {
  const auto fits = [&] { return headers_.bytes().size() <= table_bytes_max; };
  headers_.clear();
  names_.clear();
  for (const auto& [key, value] : sections.annotations.entries()) {
    const std::string_view name = header_of_annotation(key.text().value_or(""));
    if (!name.empty() && add_annotation_header(headers_, name, value)) names_.push_back(name);
    if (!fits()) return false;
  }
  std::ranges::sort(names_);
  const auto is_wanted = [&](std::string_view name, const Value& value) {
    return !name.empty() && value.payload().size() <= value_bytes_max &&
           !std::ranges::binary_search(names_, name);
  };
  const auto add_id = [&](std::string_view name, const Value& id) {
    const auto header = id_header_of(id);
    if (!header || !is_wanted(name, id)) return;
    headers_.value(name, *header);
    names_.insert(std::ranges::lower_bound(names_, name), name);
  };
  add_id(kMessageIdHeader, sections.properties.message_id);
  add_id(kCorrelationIdHeader, sections.properties.correlation_id);
  for (const auto& [key, value] : sections.application_properties.entries()) {
    const std::string_view name = header_of_application_property(key);
    if (is_wanted(name, value) && add_field(headers_, name, value) && !fits()) return false;
  }
  return fits();
}

}  // namespace leveret::protocol::amqp10
