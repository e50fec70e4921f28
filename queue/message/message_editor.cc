#include "queue/message/message_editor.h"

namespace leveret::queue {

MessageRef rebuilt(const Message& message, const Changes& changes) {
  const Message::Parts parts{
      .exchange = changes.exchange.value_or(message.exchange()),
      .routing_key = changes.routing_key.value_or(message.routing_key()),
      .properties = changes.properties.value_or(message.properties()),
      .body_size = message.body_size(),
      .persistent = message.persistent(),
      .priority = changes.priority.value_or(message.priority()),
      .expiration_ms = changes.expiration_ms.value_or(message.expiration_ms()),
      .verified_sender = changes.verified_sender,
      .own_deaths = changes.own_deaths.value_or(message.own_deaths())};
  return Message::copy_with(message, parts, changes.trailer.value_or(message.trailer()));
}

std::string MessageEditor::encode() {
  if (new_headers_) headers = protocol::FieldTable(new_headers_->bytes());
  return protocol::encode_properties(*this);
}

MessageRef MessageEditor::build(Changes changes) {
  const std::string encoded = encode();
  changes.properties = encoded;
  return rebuilt(original_, changes);
}

MessageRef create_message(Message::Parts parts, const protocol::BasicProperties& properties,
                          std::string_view body) {
  const std::string encoded = protocol::encode_properties(properties);
  parts.properties = encoded;
  return Message::create(parts, body);
}

MessageRef with_verified_sender(const Message& message, std::string_view user) {
  MessageEditor editor(message);
  editor.user_id = user;
  return editor.build({.verified_sender = true});
}

MessageRef with_headers(const Message& message, protocol::FieldTable headers) {
  MessageEditor editor(message);
  editor.headers = headers;
  return editor.build();
}

}  // namespace leveret::queue
