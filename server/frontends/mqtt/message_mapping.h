#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/mqtt/packets.h"
#include "queue/message.h"

// Maps MQTT's messages to the broker's, and back. docs/mqtt.md has the table. Any thread.
namespace leveret::server::mqtt {

namespace wire = protocol::mqtt;
using wire::Reason;

// How topics are written as routing keys. With a topic exchange, slashes become dots. With an
// x-mqtt-topic exchange, the topic is the key.
class TopicStyle {
 public:
  explicit TopicStyle(bool dotted = true) : dotted_(dotted) {}

  char separator() const { return dotted_ ? '.' : '/'; }
  // These two return their argument, or a view of *scratch.
  std::string_view to_key(std::string_view topic, std::string* scratch) const;
  std::string_view to_topic(std::string_view key, std::string* scratch) const;
  // The topic or filter as subscribers see it, in which a dot may have become a slash.
  std::string normalized(std::string_view topic) const;
  std::string to_binding_key(std::string_view filter) const;
  std::string to_filter(std::string_view binding_key) const;

 private:
  bool dotted_;
};

// What the broker adds to a client's message.
struct Provenance {
  std::string_view origin = {};  // the client id, if it has a subscription with No Local
  bool with_packet_id = false;   // for a message that the session's ledger stores
  std::int64_t wall_ms = 0;      // now; needed only if the message has properties
};

// Returns the AMQP properties of the message: a constant, or a view of *scratch.
std::string_view to_amqp_properties(const wire::Publish& publish, TopicStyle style,
                                    const Provenance& provenance, std::string* scratch);

// What a message says about its delivery. `origin` is a view into the message.
struct Envelope {
  std::uint8_t qos = 0;
  bool retain = false;
  std::uint16_t packet_id = 0;  // see Provenance
  std::string_view origin = {};
};
Envelope envelope_of(const queue::Message& message);

// Appends the message's MQTT 5 properties to *list. `waited_ms`: its time in the queue.
void append_mqtt_properties(const queue::Message& message, TopicStyle style, std::int64_t wall_ms,
                            std::int64_t waited_ms, std::string* list);

// A retained message, or one of a shared subscription, is put into a session's queue together with
// the terms of its delivery. They take the place of its exchange name, which no client can forge.
struct Address {
  std::uint8_t qos = 0;
  bool retain = false;
  std::uint32_t subscription_id = 0;
};
// `expiration_ms`: -1 if the copy does not expire.
queue::MessageRef addressed_copy(const queue::Message& message, std::string_view routing_key,
                                 const Address& address, std::int64_t expiration_ms);
// Empty: the message is no such copy.
std::optional<Address> address_of(const queue::Message& message);

}  // namespace leveret::server::mqtt
