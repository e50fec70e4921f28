#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "protocol/amqp10/incoming_message.h"
#include "protocol/amqp10/outgoing_message.h"
#include "protocol/limits.h"

namespace fuzz_amqp10_message {

// An accepted message is delivered with its own bare message and footer. Whatever a 0-9-1 client
// publishes is delivered as a valid message. No stored trailer makes a delivery crash.

using namespace leveret;
using namespace leveret::protocol;
using namespace leveret::protocol::amqp10;

namespace {

std::string bare_message_of(const Sections& sections) {
  return std::string(sections.properties_section)
      .append(sections.application_section)
      .append(sections.body)
      .append(sections.footer);
}

std::string delivered_bare_message(const StoredForm& stored) {
  OutgoingMessage outgoing;
  outgoing.metadata(stored);
  const EncodedMessage encoded = outgoing.encode(stored, {});
  const std::string bytes =
      std::string(encoded.before).append(encoded.payload).append(encoded.after);
  Sections sections;
  BasicProperties properties;
  if (parse_sections(bytes, &sections) ||
      parse_properties(stored.properties, &properties) != WireError::kNone)
    std::abort();
  if (sections.properties.user_id.payload() != properties.user_id.value_or("")) std::abort();
  return bare_message_of(sections);
}

void fuzz_message(std::string_view input) {
  Sections sections;
  IncomingMessage incoming;
  StoredForm stored;
  if (!parse_sections(input, &sections) && !incoming.convert(sections, kFrameMin, &stored)) {
    if (delivered_bare_message(stored) != bare_message_of(sections)) std::abort();
    delivered_bare_message({stored.properties, stored.body, ""});
    if (!is_valid_trailer(stored.trailer, stored.body)) std::abort();
  }
  BasicProperties properties;
  properties.type = kEncodedBodyType;
  if (validate_table(input) == TableError::kNone) properties.headers = FieldTable(input);
  const std::string encoded = encode_properties(properties);
  delivered_bare_message({encoded, input, ""});
  unwrapped_body(encoded, input);
  if (is_valid_trailer(input, "ab")) delivered_bare_message({encoded, "ab", input});
  OutgoingMessage().encode({encoded, "ab", input}, {});
}

}  // namespace

extern "C" int leveret_fuzz_amqp10_message(const std::uint8_t* data, std::size_t size) {
  fuzz_message({reinterpret_cast<const char*>(data), size});
  return 0;
}

}  // namespace fuzz_amqp10_message
