#include "server/management/api/messages/amqp10_message.h"

#include <algorithm>
#include <cstddef>

#include "protocol/amqp10/field_values.h"
#include "protocol/amqp10/sections.h"
#include "protocol/amqp10/stored_form.h"
#include "protocol/utf8.h"

namespace leveret::server {
namespace {

constexpr std::uint64_t kAmqp10TextBytesMax = std::uint64_t{256} * 1024;

std::optional<std::string> start_of_utf8(std::string_view text, std::uint64_t bytes_max) {
  text = text.substr(0, protocol::utf8_cut(text, std::min(bytes_max, kAmqp10TextBytesMax)));
  return protocol::valid_utf8(text) ? std::optional<std::string>(text) : std::nullopt;
}

}  // namespace

void write_amqp10_properties(JsonWriter& out, const queue::Message& message) {
  using namespace protocol::amqp10;
  if (message.trailer().empty()) return;
  const auto trailer = Trailer::parse(message.trailer(), message.body().size());
  if (!trailer || trailer->kind == TrailerKind::kAnnotationsOnly) return;
  const auto properties = MessageProperties::of(Value::of(trailer->properties_section));
  out.object("amqp10_properties", [&] {
    const auto write = [&out](const char* name, const auto& value) {
      if (value) out.field(name, *value);
    };
    write("subject", properties.subject.text());
    write("to", properties.to.text());
    write("absolute_expiry_time", properties.absolute_expiry_time.timestamp());
    write("group_sequence", properties.group_sequence.unsigned_integer());
    write("reply_to_group_id", properties.reply_to_group_id.text());
  });
}

std::optional<std::string> amqp10_body_text(std::string_view body, bool is_cut,
                                            std::uint64_t bytes_max) {
  using namespace protocol::amqp10;
  if (is_cut) {
    // Only a string can be read without its end. Four bytes of size follow this start.
    constexpr std::string_view kLongString("\x00\x53\x77\xb1", 4);
    constexpr std::size_t kTextOffset = kLongString.size() + 4;
    if (!body.starts_with(kLongString) || body.size() < kTextOffset) return std::nullopt;
    return start_of_utf8(body.substr(kTextOffset), bytes_max);
  }
  // A client of any protocol can set the type, so the body has not been validated.
  Sections sections;
  if (parse_sections(body, &sections) || sections.body_sections != 1) return std::nullopt;
  const Value value = sections.body_value();
  if (value.text() || value.binary()) return start_of_utf8(value.payload(), bytes_max);
  protocol::FieldTableBuilder table;
  if (body.size() > kAmqp10TextBytesMax || !add_field(table, "body", value)) return std::nullopt;
  return start_of_utf8(to_json(protocol::FieldTable(table.bytes()).get("body")), bytes_max);
}

}  // namespace leveret::server
