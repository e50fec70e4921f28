#include "protocol/stomp/message_mapping.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "protocol/base/words.h"
#include "protocol/limits.h"
#include "protocol/properties.h"
#include "protocol/stomp/destination.h"
#include "protocol/utf8.h"

namespace leveret::protocol::stomp {
namespace {

using TextMember = std::optional<std::string_view> BasicProperties::*;
constexpr auto kTextHeaders = std::to_array<std::pair<std::string_view, TextMember>>({
    {"content-type", &BasicProperties::content_type},
    {"content-encoding", &BasicProperties::content_encoding},
    {"correlation-id", &BasicProperties::correlation_id},
    {"reply-to", &BasicProperties::reply_to},
    {"expiration", &BasicProperties::expiration},
    {"amqp-message-id", &BasicProperties::message_id},
    {"type", &BasicProperties::type},
    {"user-id", &BasicProperties::user_id},
    {"app-id", &BasicProperties::app_id},
});

// The headers of a SEND frame that do not become headers of the message.
constexpr auto kFrameHeaders =
    std::to_array<std::string_view>({"destination", "content-length", "transaction", "persistent"});

// A publisher must not be able to set these in a MESSAGE frame. The broker has verified the
// property user_id, so a header must not pass for it.
constexpr auto kBrokerHeaders =
    std::to_array<std::string_view>({"destination", "content-length", "subscription", "message-id",
                                     "ack", "redelivered", "user-id"});

TextMember find_text_member(std::string_view header) {
  for (const auto& [name, member] : kTextHeaders) {
    if (name == header) return member;
  }
  return nullptr;
}

MaybeError read_send_header(const Header& header, BasicProperties* properties,
                            FieldTableBuilder* others) {
  const auto [name, value] = header;
  if (const TextMember member = find_text_member(name)) {
    if (value.size() > kShortStringMax) return invalid_header(name, value, "255 bytes at most");
    properties->*member = value;
  } else if (name == "priority") {
    const auto priority = header_number(value);
    if (!priority) return invalid_header(name, value, "a number from 0 to 255");
    properties->priority = static_cast<std::uint8_t>(std::min<std::uint64_t>(*priority, UINT8_MAX));
  } else if (name == "timestamp") {
    properties->timestamp = header_number(value);
    if (!properties->timestamp) return invalid_header(name, value, "the seconds since 1970");
  } else if (name == "message-id") {
    return Error{"Invalid header",
                 "The broker sets the header 'message-id'. Use 'amqp-message-id' for your own id."};
  } else if (name == "CC" || name == "BCC") {
    std::string keys;
    for (const std::string& key : split_words(value, ",")) {
      const std::size_t first = key.find_first_not_of(' ');
      if (first != key.npos)
        append_array_string(keys, key.substr(first, key.find_last_not_of(' ') + 1 - first));
    }
    others->array(name, keys);
  } else if (name.size() > kShortStringMax || !valid_utf8(name)) {
    return Error{"Invalid header", "The name of the header " + in_quotes(name) +
                                       " must be UTF-8 of 255 bytes at most."};
  } else if (!has_word(kFrameHeaders, name)) {
    others->string(name, value);
  }
  return std::nullopt;
}

bool is_set_by_broker(std::string_view name, const BasicProperties& properties) {
  const TextMember member = find_text_member(name);
  return has_word(kBrokerHeaders, name) || (member != nullptr && properties.*member) ||
         (name == "persistent" && properties.delivery_mode == 2) ||
         (name == "priority" && properties.priority) ||
         (name == "timestamp" && properties.timestamp);
}

void write_field(std::string_view name, const FieldValue& value, FrameWriter& frame) {
  if (value.is_text()) {
    frame.header(name, value.payload);
  } else if (!value.table() && !value.array() && !value.is_void()) {
    frame.header(name, value.to_text());
  }
}

void append_id_part(std::uint64_t number, std::string* out) {
  std::array<char, 20> digits{};
  out->push_back('@');
  out->append(digits.data(),
              std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr);
}

}  // namespace

MaybeError encode_send_properties(const Frame& send, std::string_view reply_queue,
                                  std::string* properties) {
  BasicProperties read;
  FieldTableBuilder others;
  for (const Header& header : send.headers) {
    if (auto error = read_send_header(header, &read, &others)) return error;
  }
  bool persistent = false;
  if (auto error = send.read_flag("persistent", &persistent)) return error;
  if (persistent) read.delivery_mode = 2;
  if (!reply_queue.empty()) read.reply_to = reply_queue;
  if (!others.bytes().empty()) read.headers = FieldTable(others.bytes());
  *properties = encode_properties(read);
  return std::nullopt;
}

void write_properties(const BasicProperties& properties, FrameWriter& frame) {
  for (const auto& [name, member] : kTextHeaders) {
    if (!(properties.*member)) continue;
    if (member == &BasicProperties::reply_to) {
      frame.header(name, format_reply_to(*properties.reply_to));
    } else {
      frame.header(name, *(properties.*member));
    }
  }
  if (properties.delivery_mode == 2) frame.header("persistent", "true");
  if (properties.priority) frame.number("priority", *properties.priority);
  if (properties.timestamp) frame.number("timestamp", *properties.timestamp);
  for (const auto& [name, value] : properties.header_table()) {
    if (!name.empty() && !is_set_by_broker(name, properties)) write_field(name, value, frame);
  }
}

void format_delivery_id(std::string_view session, DeliveryId id, std::string* out) {
  out->assign(session);
  append_id_part(id.subscription, out);
  append_id_part(id.tag, out);
}

MaybeError read_delivery_id(const Frame& frame, Version version, std::string_view session,
                            DeliveryId* id) {
  const std::string_view name = version == Version::k12 ? "id" : "message-id";
  const auto text = frame.find(name);
  if (!text) return missing_header("Missing " + std::string(name), name);
  const auto [owner, numbers] = split_at(*text, '@');
  const auto subscription = whole_number<std::uint32_t>(split_at(numbers, '@').first);
  const auto tag = whole_number<std::uint64_t>(split_at(numbers, '@').second);
  if (owner != session || !subscription || !tag) {
    return Error{"Invalid " + std::string(name),
                 in_quotes(*text) + " names no message that this connection has received."};
  }
  *id = {*subscription, *tag};
  return std::nullopt;
}

}  // namespace leveret::protocol::stomp
