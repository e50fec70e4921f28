#include "protocol/amqp10/sections.h"

namespace leveret::protocol::amqp10 {
namespace {

constexpr std::string_view kWrongSectionType = "a section of the message has the wrong type";

template <typename Number>
bool read_header_number(const Value& field, std::optional<Number>* out) {
  if (field.is_null()) return true;
  const auto number = field.unsigned_integer();
  if (number) *out = static_cast<Number>(*number);
  return number && *out == number;
}

MessageError read_header_section(const Value& content, MessageHeader* header) {
  Items fields = content.items();
  const Value durable = fields.next();
  header->durable = durable.boolean().value_or(false);
  if ((!durable.is_null() && !durable.boolean()) ||
      !read_header_number(fields.next(), &header->priority) ||
      !read_header_number(fields.next(), &header->ttl_ms))
    return "the header of the message has an invalid field";
  return std::nullopt;
}

MessageError add_body_section(const Value& section, BodyKind kind, Sections* out) {
  const std::string_view bytes = section.encoded();
  if (++out->body_sections == 1) {
    out->body_kind = kind;
    out->body = bytes;
    return std::nullopt;
  }
  if (kind != out->body_kind || kind == BodyKind::kValue ||
      out->body.data() + out->body.size() != bytes.data())
    return "the message has more than one body";
  if (out->body_sections > kBodySectionsMax) return "the message has too many body sections";
  out->body = {out->body.data(), out->body.size() + bytes.size()};
  return std::nullopt;
}

bool has_section_type(Descriptor descriptor, Type type) {
  switch (descriptor) {
    case Descriptor::kAmqpValue:
      return true;
    case Descriptor::kHeader:
    case Descriptor::kProperties:
    case Descriptor::kAmqpSequence:
      return type == Type::kList || type == Type::kNull;
    case Descriptor::kData:
      return type == Type::kBinary || type == Type::kNull;
    default:
      return type == Type::kMap || type == Type::kNull;
  }
}

MessageError add_section(Descriptor descriptor, const Value& section, Sections* out) {
  const Value content = section.inner();
  if (!has_section_type(descriptor, content.type())) return kWrongSectionType;
  switch (descriptor) {
    case Descriptor::kHeader:
      return read_header_section(content, &out->header);
    case Descriptor::kMessageAnnotations:
      out->annotations = content;
      break;
    case Descriptor::kProperties:
      out->properties_section = section.encoded();
      out->properties = MessageProperties::of(section);
      if (const Value& user = out->properties.user_id; !user.is_null() && !user.binary())
        return "the user-id of the message is not a binary";
      break;
    case Descriptor::kApplicationProperties:
      out->application_section = section.encoded();
      out->application_properties = content;
      break;
    case Descriptor::kData:
      return add_body_section(section, BodyKind::kData, out);
    case Descriptor::kAmqpSequence:
      return add_body_section(section, BodyKind::kSequence, out);
    case Descriptor::kAmqpValue:
      return add_body_section(section, BodyKind::kValue, out);
    case Descriptor::kFooter:
      out->footer = section.encoded();
      break;
    default:
      // Delivery annotations are for the next hop only, and the broker knows none.
      break;
  }
  return std::nullopt;
}

}  // namespace

MessageProperties MessageProperties::of(const Value& section) {
  Items fields = section.inner().items();
  return {fields.next(), fields.next(), fields.next(), fields.next(), fields.next(),
          fields.next(), fields.next(), fields.next(), fields.next(), fields.next(),
          fields.next(), fields.next(), fields.next()};
}

MessageError parse_sections(std::string_view message, Sections* out) {
  *out = Sections();
  unsigned seen = 0;
  while (!message.empty()) {
    Value section;
    if (const DecodeError error = read_value(&message, &section); error != DecodeError::kNone)
      return describe(error);
    const Descriptor descriptor = section.descriptor();
    if (descriptor < Descriptor::kHeader || descriptor > Descriptor::kFooter)
      return "the message has an unknown section";
    const unsigned bit =
        1U << (static_cast<unsigned>(descriptor) - static_cast<unsigned>(Descriptor::kHeader));
    const bool is_body = descriptor >= Descriptor::kData && descriptor <= Descriptor::kAmqpValue;
    if (!is_body && (seen & bit) != 0) return "the message repeats a section";
    seen |= bit;
    if (const MessageError error = add_section(descriptor, section, out)) return error;
  }
  return std::nullopt;
}

}  // namespace leveret::protocol::amqp10
