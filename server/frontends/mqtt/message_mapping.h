#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "config/protocol_settings.h"
#include "exchange/route_tables.h"
#include "exchange/types/topic.h"
#include "protocol/mqtt/packets.h"
#include "queue/message/message.h"

// Maps MQTT's messages to the broker's, and back. docs/mqtt.md has the table. Any thread.
namespace leveret::server::mqtt {

namespace wire = protocol::mqtt;
using wire::Reason;

// How topics are written as routing keys. With a topic exchange, slashes become dots. With an
// x-mqtt-topic exchange, the topic is the key.
class TopicStyle {
 public:
  TopicStyle() = default;
  TopicStyle(bool dotted, const config::MqttSettings& settings)
      : dotted_(dotted),
        carries_topics_(dotted && settings.literal_dots.value_or(true)),
        sparkplug_(settings.sparkplug) {}

  bool is_dotted() const { return dotted_; }
  // Whether a message gets the header wire::kTopicHeader if its key is ambiguous.
  bool carries_topics() const { return carries_topics_; }
  // False: to_topic() certainly restores this topic from its key.
  bool may_change(std::string_view topic) const {
    return topic.find('.') != topic.npos || (sparkplug_ && topic.find("___") != topic.npos);
  }
  char separator() const { return dotted_ ? '.' : '/'; }
  // These two return their argument, or a view of *scratch.
  std::string_view to_key(std::string_view topic, std::string* scratch) const;
  std::string_view to_topic(std::string_view key, std::string* scratch) const;
  // The topic or filter as subscribers see it. Without mqtt.literal_dots, a dot becomes a slash.
  std::string normalized(std::string_view topic) const;
  std::string to_binding_key(std::string_view filter) const;
  std::string to_filter(std::string_view binding_key) const;

 private:
  bool dotted_ = true;
  bool carries_topics_ = false;
  bool sparkplug_ = false;
};

// What the broker adds to a client's message.
struct Provenance {
  std::string_view origin = {};     // the client id, if it has a subscription with No Local
  bool with_packet_id = false;      // for a message that the session's ledger stores
  std::int64_t wall_ms = 0;         // now; needed only if the message has properties
  bool meets_dotted_filter = true;  // see the function of that name; true is always safe
};

// Whether the topic has no dot, but its key matches a filter that has one.
inline bool meets_dotted_filter(const exchange::RouteTables& routes, std::string_view exchange_name,
                                std::string_view topic, std::string_view key) {
  return routes.mqtt_dotted_filters > 0 && topic.find('.') == topic.npos &&
         exchange::TopicMatcher::meets_dotted_filter(routes, exchange_name, key);
}

// Returns the AMQP properties of the message: a constant, or a view of *scratch.
std::string_view to_amqp_properties(const wire::Publish& publish, TopicStyle style,
                                    const Provenance& provenance, std::string* scratch);

// What a message says about its delivery. The views point into the message.
struct Envelope {
  std::uint8_t qos = 0;
  bool retain = false;
  std::uint16_t packet_id = 0;  // see Provenance
  std::string_view origin = {};
  std::string_view topic = {};  // see wire::exact_topic()
};
Envelope envelope_of(const queue::Message& message);

// Appends the message's MQTT 5 properties to *list. `waited_ms`: its time in the queue.
// An AMQP 1.0 reply address of `mqtt_exchange` becomes the response topic.
void append_mqtt_properties(const queue::Message& message, TopicStyle style,
                            std::string_view mqtt_exchange, std::int64_t wall_ms,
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
