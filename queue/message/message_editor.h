#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "queue/message/message_view.h"

namespace leveret::queue {

// What a copy of a message has in place of the original's; see Message::Parts.
struct Changes {
  std::optional<std::string_view> exchange = {};
  std::optional<std::string_view> routing_key = {};
  std::optional<std::string_view> properties = {};
  std::optional<std::uint8_t> priority = {};
  std::optional<std::int64_t> expiration_ms = {};
  // Not taken from the original, so that a copy acts for no user unless its maker says so.
  bool verified_sender = false;
  std::optional<std::string_view> trailer = {};
  std::optional<std::uint8_t> own_deaths = {};
};
// The one place that makes a message out of another: body and persistence stay.
MessageRef rebuilt(const Message& message, const Changes& changes);

// Makes a copy of a message with other properties: assign to them, and then call build(). The
// message and the assigned texts must stay valid until then. Any thread.
class MessageEditor : public MessageView {
 public:
  explicit MessageEditor(const Message& message) : MessageView(message), original_(message) {}

  // Removes the headers with these names, and returns the table to which new ones can be added.
  // That table takes the place of `headers`, even if it is empty. Call this at most once.
  protocol::FieldTableBuilder& replace_headers(std::initializer_list<std::string_view> names) {
    return new_headers_.emplace().copy_without(header_table(), names);
  }
  // For Changes::properties, if the copy is routed before its body is copied.
  std::string encode();
  // Queues take the priority and the expiration from `changes` or the original, not from here.
  MessageRef build(Changes changes = {});

 private:
  const Message& original_;
  std::optional<protocol::FieldTableBuilder> new_headers_;
};

// A message of the broker's own. `properties` takes the place of parts.properties.
MessageRef create_message(Message::Parts parts, const protocol::BasicProperties& properties,
                          std::string_view body);

// A copy of the message with this user_id, for which has_verified_sender() is true.
MessageRef with_verified_sender(const Message& message, std::string_view user);
// For a message that somebody else sends on: the message itself, or a copy for which
// has_verified_sender() is false.
inline MessageRef without_verified_sender(const MessageRef& message) {
  return message->has_verified_sender() ? rebuilt(*message, {}) : message;
}

// A copy of the message with these headers in place of its own.
MessageRef with_headers(const Message& message, protocol::FieldTable headers);

}  // namespace leveret::queue
