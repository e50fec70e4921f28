#include "server/core/gather/reply_json.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/amqp10/stored_form.h"
#include "protocol/base/base64.h"
#include "protocol/utf8.h"
#include "queue/message/message_view.h"
#include "server/core/gather/json_syntax.h"
#include "server/runtime/json/writer.h"

// JsonWriter is used only for the rare cases. It cannot stop at a size limit, and it is too slow
// for the message path.
namespace leveret::server {
namespace {

// The bytes that each byte of UTF-8 takes in a JSON string.
constexpr auto kBytesInJsonString = [] {
  std::array<std::uint8_t, 256> bytes{};
  for (std::size_t c = 0; c < bytes.size(); ++c) bytes[c] = c < ' ' ? 6 : 1;
  bytes['"'] = bytes['\\'] = bytes['\n'] = 2;
  return bytes;
}();

std::size_t size_in_json_string(std::string_view text) {
  std::size_t size = 0;
  for (const char c : text) size += kBytesInJsonString[static_cast<unsigned char>(c)];
  return size;
}

// `size` is size_in_json_string(text). REQUIRES: the text is valid UTF-8.
void append_json_string(std::string_view text, std::size_t size, std::string* out) {
  *out += '"';
  if (size == text.size()) {
    *out += text;
  } else {
    static constexpr std::string_view kHex = "0123456789abcdef";
    out->resize(out->size() + size);
    char* at = out->data() + out->size() - size;
    for (const char c : text) {
      const auto byte = static_cast<unsigned char>(c);
      if (kBytesInJsonString[byte] > 1) *at++ = '\\';
      if (kBytesInJsonString[byte] <= 2) {
        *at++ = c == '\n' ? 'n' : c;
        continue;
      }
      for (const char digit : {'u', '0', '0', kHex[byte >> 4], kHex[byte & 15]}) *at++ = digit;
    }
  }
  *out += '"';
}

void append_property_value(std::string_view text, std::string* out) {
  if (protocol::valid_utf8(text)) return append_json_string(text, size_in_json_string(text), out);
  *out += to_json(text);
}

void append_property_value(std::uint64_t number, std::string* out) {
  *out += std::to_string(number);
}

void append_property_value(protocol::FieldTable headers, std::string* out) {
  *out += to_json(headers);
}

void append_properties_json(const queue::MessageView& properties, std::string* out) {
  const auto add = [out](std::string_view key, const auto& property) {
    if (!property) return;
    if (out->back() != '{') *out += ',';
    *out += key;
    append_property_value(*property, out);
  };
  *out += '{';
  add(R"("content_type":)", properties.content_type);
  add(R"("content_encoding":)", properties.content_encoding);
  add(R"("headers":)", properties.headers);
  add(R"("delivery_mode":)", properties.delivery_mode);
  add(R"("priority":)", properties.priority);
  add(R"("correlation_id":)", properties.correlation_id);
  add(R"("reply_to":)", properties.reply_to);
  add(R"("expiration":)", properties.expiration);
  add(R"("message_id":)", properties.message_id);
  add(R"("timestamp":)", properties.timestamp);
  add(R"("type":)", properties.type);
  add(R"("user_id":)", properties.user_id);
  add(R"("app_id":)", properties.app_id);
  add(R"("cluster_id":)", properties.cluster_id);
  *out += '}';
}

// Returns false if the body alone would take more than `room` bytes.
bool append_body_json(std::string_view body, std::size_t room, std::string* out) {
  // Without this, the punctuation after a large body would double the capacity of the string.
  const auto make_room = [room, out](std::size_t size) {
    constexpr std::size_t kKeyAndPunctuationBytes = 24;
    if (size <= room) out->reserve(out->size() + size + kKeyAndPunctuationBytes);
    return size <= room;
  };
  if (body.size() > room) return false;
  if (!protocol::valid_utf8(body)) {
    if (!make_room((body.size() + 2) / 3 * 4)) return false;
    out->append(R"(,"body_base64":")").append(encode_base64(body)).push_back('"');
    return true;
  }
  *out += R"(,"body":)";
  // Programs on Windows write a byte order mark before JSON. Rules skip it too.
  const std::string_view json = body.substr(body.starts_with("\xEF\xBB\xBF") ? 3 : 0);
  if (is_embeddable_json(json)) {
    if (!make_room(json.size())) return false;
    *out += json;
    return true;
  }
  const std::size_t size = size_in_json_string(body);
  if (!make_room(size)) return false;
  append_json_string(body, size, out);
  return true;
}

}  // namespace

bool append_reply_json(const queue::Message& reply, std::size_t size_max, std::string* out) {
  const std::size_t size_before = out->size();
  *out += R"({"properties":)";
  append_properties_json(queue::MessageView(reply), out);
  const std::string_view body = protocol::amqp10::unwrapped_body(reply.properties(), reply.body());
  if (out->size() < size_max && append_body_json(body, size_max - out->size(), out)) {
    *out += '}';
    if (out->size() <= size_max) return true;
  }
  out->resize(size_before);
  return false;
}

}  // namespace leveret::server
