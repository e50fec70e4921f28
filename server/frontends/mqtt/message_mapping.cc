#include "server/frontends/mqtt/message_mapping.h"

#include <algorithm>
#include <set>

#include "config/model/arguments.h"
#include "protocol/amqp10/address.h"
#include "protocol/amqp10/stored_form.h"
#include "protocol/base/words.h"
#include "protocol/big_endian.h"
#include "protocol/limits.h"
#include "protocol/mqtt/decoder.h"
#include "protocol/mqtt/encoder.h"
#include "protocol/mqtt/topic_keys.h"
#include "protocol/mqtt/topics.h"
#include "protocol/utf8.h"
#include "queue/message/message_editor.h"
#include "queue/message/message_view.h"
#include "server/core/gather/gather_options.h"
#include "server/frontends/mqtt/sessions/session_queue.h"

namespace leveret::server::mqtt {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;
using wire::PropertyId;

// Messages are stored with these headers, so their names and types must stay.
constexpr std::string_view kOwnHeaderPrefix = "x-mqtt-";
constexpr std::string_view kQosHeader = "x-mqtt-publish-qos";
constexpr std::string_view kRetainHeader = "x-mqtt-retain";
constexpr std::string_view kPacketIdHeader = "x-mqtt-packet-id";
constexpr std::string_view kFormatHeader = "x-mqtt-payload-format";
constexpr std::string_view kExpiresAtHeader = "x-mqtt-expires-at";
constexpr std::string_view kReplyTopicHeader = "x-reply-to-topic";
constexpr std::string_view kCorrelationHeader = "x-correlation-id";
// These three appear only if the usual mapping would change the value.
constexpr std::string_view kContentTypeHeader = "x-mqtt-content-type";
constexpr std::string_view kResponseTopicHeader = "x-mqtt-response-topic";
constexpr std::string_view kUserPropertiesHeader = "x-mqtt-user-properties";

// Encoded properties that have nothing but a delivery mode.
constexpr std::string_view kOnlyTransient("\x10\x00\x01", 3);
constexpr std::string_view kOnlyPersistent("\x10\x00\x02", 3);

// Returns `plain`, one of the two above, with the topic header added. Every Sparkplug message needs
// this, and the general encoder would allocate several times for each.
std::string_view with_topic_header(std::string_view plain, std::string_view topic,
                                   std::string* scratch) {
  constexpr std::uint16_t kHeadersAndDeliveryMode = 0x3000;
  // The name after its size, the type, and the value after its size.
  const std::size_t table_bytes = 1 + wire::kTopicHeader.size() + 1 + 4 + topic.size();
  scratch->resize(plain.size() + 4 + table_bytes);
  char* at = protocol::store_u16(scratch->data(), kHeadersAndDeliveryMode);
  at = protocol::store_u32(at, static_cast<std::uint32_t>(table_bytes));
  *at++ = static_cast<char>(wire::kTopicHeader.size());
  at = std::ranges::copy(wire::kTopicHeader, at).out;
  *at++ = 'S';
  at = protocol::store_u32(at, static_cast<std::uint32_t>(topic.size()));
  std::ranges::copy(topic, at);
  scratch->back() = plain.back();
  return *scratch;
}

bool is_plain(std::string_view properties) {
  return properties == kOnlyTransient || properties == kOnlyPersistent;
}

// A user property of such a name is no header, and such a header is no user property.
bool is_reserved_header(std::string_view name) {
  return name.starts_with(kOwnHeaderPrefix) || name == kReplyTopicHeader ||
         name == kCorrelationHeader || name == "CC" || name == "BCC" ||
         name == "x-delivery-count" || asks_for_gather(name);
}

void add_user_properties(std::string_view list, FieldTableBuilder& headers) {
  std::set<std::string_view> names;
  std::string exact;
  bool is_lossy = false;
  for (wire::Property property; wire::next_property(&list, &property);) {
    if (property.id != PropertyId::kUserProperty) continue;
    wire::append_property(&exact, property);
    if (property.text.size() > protocol::kShortStringMax || is_reserved_header(property.text) ||
        !names.insert(property.text).second) {
      is_lossy = true;
    } else {
      headers.string(property.text, property.value);
    }
  }
  if (is_lossy) headers.value(kUserPropertiesHeader, {'x', exact});
}

void add_property(const wire::Property& property, TopicStyle style, FieldTableBuilder& headers,
                  protocol::BasicProperties* properties) {
  const bool is_short = property.text.size() <= protocol::kShortStringMax;
  if (property.id == PropertyId::kPayloadFormat) {
    headers.int32(kFormatHeader, static_cast<std::int32_t>(property.number));
  } else if (property.id == PropertyId::kContentType && is_short) {
    properties->content_type = property.text;
  } else if (property.id == PropertyId::kContentType) {
    headers.string(kContentTypeHeader, property.text);
  } else if (property.id == PropertyId::kCorrelationData) {
    if (is_short && wire::is_valid_string(property.text)) {
      properties->correlation_id = property.text;
    } else {
      headers.value(kCorrelationHeader, {'x', property.text});
    }
  } else if (property.id == PropertyId::kResponseTopic) {
    std::string key;
    headers.string(kReplyTopicHeader, style.to_key(property.text, &key));
    if (style.is_dotted() && style.may_change(property.text))
      headers.string(kResponseTopicHeader, property.text);
  }
}

// Any AMQP client may have set the header, so nothing about it is certain.
std::optional<std::string_view> header_bytes(FieldTable headers, std::string_view name) {
  const auto value = headers.find(name);
  if (!value || !value->is_text()) return std::nullopt;
  return value->payload;
}

void append_user_properties(FieldTable headers, std::string* list) {
  if (auto exact = header_bytes(headers, kUserPropertiesHeader)) {
    for (wire::Property property; wire::next_property(&*exact, &property);) {
      if (property.id == PropertyId::kUserProperty && wire::is_safe_string(property.text) &&
          wire::is_safe_string(property.value)) {
        wire::append_property(list, property);
      }
    }
    return;
  }
  for (const auto& [name, value] : headers) {
    if (is_reserved_header(name) || !wire::is_safe_string(name)) continue;
    std::string formatted;
    std::string_view text = value.payload;
    if (value.type != 'S') {
      if (!value.number() && !value.boolean()) continue;
      formatted = value.to_text();
      text = formatted;
    }
    if (wire::is_safe_string(text))
      wire::append_property(list, {PropertyId::kUserProperty, 0, name, text});
  }
}

void append_expiry(const queue::Message& message, FieldTable headers, std::int64_t wall_ms,
                   std::int64_t waited_ms, std::string* list) {
  if (message.expiration_ms() < 0) return;
  const auto expires_at = headers.get(kExpiresAtHeader).integer();
  const std::int64_t remaining_ms =
      expires_at ? std::max(*expires_at, wall_ms) - wall_ms : message.expiration_ms() - waited_ms;
  const std::int64_t seconds = remaining_ms / 1000 + (remaining_ms % 1000 > 0 ? 1 : 0);
  const auto interval =
      static_cast<std::uint32_t>(std::clamp<std::int64_t>(seconds, 0, UINT32_MAX));
  wire::append_property(list, {PropertyId::kMessageExpiry, interval});
}

}  // namespace

std::string_view TopicStyle::to_key(std::string_view topic, std::string* scratch) const {
  if (!dotted_) return topic;
  // Sparkplug makes the key two bytes longer, and it must still be a short string.
  return wire::key_of_topic(topic, sparkplug_ && topic.size() + 2 <= protocol::kShortStringMax,
                            scratch);
}

std::string_view TopicStyle::to_topic(std::string_view key, std::string* scratch) const {
  return dotted_ ? wire::topic_of_key(key, sparkplug_, scratch) : key;
}

std::string TopicStyle::normalized(std::string_view topic) const {
  if (carries_topics_) return std::string(topic);
  std::string key;
  std::string scratch;
  return std::string(to_topic(to_key(topic, &key), &scratch));
}

std::string TopicStyle::to_binding_key(std::string_view filter) const {
  std::string scratch;
  std::string key(to_key(filter, &scratch));
  if (dotted_) std::replace(key.begin(), key.end(), '+', '*');
  return key;
}

std::string TopicStyle::to_filter(std::string_view binding_key) const {
  std::string scratch;
  std::string filter(to_topic(binding_key, &scratch));
  if (dotted_) std::replace(filter.begin(), filter.end(), '*', '+');
  return filter;
}

std::string_view to_amqp_properties(const wire::Publish& publish, TopicStyle style,
                                    const Provenance& provenance, std::string* scratch) {
  const bool with_topic =
      style.carries_topics() && (provenance.meets_dotted_filter || style.may_change(publish.topic));
  if (publish.properties.empty() && publish.qos < 2 && !publish.retain &&
      provenance.origin.empty()) {
    const std::string_view plain = publish.qos == 0 ? kOnlyTransient : kOnlyPersistent;
    return with_topic ? with_topic_header(plain, publish.topic, scratch) : plain;
  }
  protocol::BasicProperties properties;
  properties.delivery_mode = publish.qos == 0 ? 1 : 2;
  FieldTableBuilder headers;
  if (with_topic) headers.string(wire::kTopicHeader, publish.topic);
  if (publish.qos == 2) headers.int32(kQosHeader, 2);
  if (publish.retain) headers.boolean(kRetainHeader, true);
  if (provenance.with_packet_id) headers.int32(kPacketIdHeader, publish.id);
  if (!provenance.origin.empty()) headers.string(kOriginHeader, provenance.origin);
  std::string expiration;
  std::string_view list = publish.properties;
  for (wire::Property property; wire::next_property(&list, &property);) {
    add_property(property, style, headers, &properties);
    if (property.id != PropertyId::kMessageExpiry) continue;
    const std::int64_t interval_ms = std::int64_t{property.number} * 1000;
    expiration = std::to_string(std::min(interval_ms, config::kExpiryMaxMs));
    properties.expiration = expiration;
    headers.int64(kExpiresAtHeader, provenance.wall_ms + interval_ms);
  }
  add_user_properties(publish.properties, headers);
  if (!headers.bytes().empty()) properties.headers = FieldTable(headers.bytes());
  *scratch = protocol::encode_properties(properties);
  return *scratch;
}

Envelope envelope_of(const queue::Message& message) {
  Envelope envelope;
  envelope.qos = message.persistent() ? 1 : 0;
  if (!has_property(message, queue::Property::kHeaders)) return envelope;
  const FieldTable headers = headers_of(message);
  bool has_topic = false;
  for (const auto& [name, value] : headers) {
    if (!name.starts_with(kOwnHeaderPrefix)) continue;
    if (name == kQosHeader && value.integer() == 2 && message.persistent()) envelope.qos = 2;
    if (name == kRetainHeader) envelope.retain = value.boolean().value_or(false);
    if (name == kOriginHeader) envelope.origin = value.string().value_or("");
    has_topic |= name == wire::kTopicHeader;
    if (name == kPacketIdHeader)
      envelope.packet_id = static_cast<std::uint16_t>(value.integer().value_or(0));
  }
  if (has_topic) envelope.topic = wire::exact_topic(headers, message.routing_key());
  return envelope;
}

void append_mqtt_properties(const queue::Message& message, TopicStyle style,
                            std::string_view mqtt_exchange, std::int64_t wall_ms,
                            std::int64_t waited_ms, std::string* list) {
  if (is_plain(message.properties())) return;
  const queue::MessageView properties(message);
  const FieldTable headers = properties.header_table();
  if (const auto format = headers.get(kFormatHeader).integer())
    wire::append_property(list, {PropertyId::kPayloadFormat, *format == 1 ? 1U : 0U});
  append_expiry(message, headers, wall_ms, waited_ms, list);

  auto type = properties.content_type;
  if (!type) type = header_bytes(headers, kContentTypeHeader);
  if (properties.type == protocol::amqp10::kEncodedBodyType)
    type = protocol::amqp10::kEncodedBodyContentType;
  if (type && wire::is_safe_string(*type))
    wire::append_property(list, {PropertyId::kContentType, 0, *type});

  std::string scratch;
  auto response = header_bytes(headers, kResponseTopicHeader);
  if (const auto key = header_bytes(headers, kReplyTopicHeader); key && !response)
    response = style.to_topic(*key, &scratch);
  std::optional<protocol::amqp10::Address> address;
  if (!response && properties.reply_to.value_or("").starts_with("/exchanges/"))
    address = protocol::amqp10::parse_address(properties.reply_to.value_or(""));
  if (address && address->exchange == mqtt_exchange)
    response = style.to_topic(address->key, &scratch);
  if (response && wire::is_safe_string(*response) && wire::is_valid_topic(*response))
    wire::append_property(list, {PropertyId::kResponseTopic, 0, *response});

  auto correlation = properties.correlation_id;
  if (!correlation) correlation = header_bytes(headers, kCorrelationHeader);
  if (correlation && correlation->size() <= wire::kStringMax)
    wire::append_property(list, {PropertyId::kCorrelationData, 0, *correlation});
  append_user_properties(headers, list);
}

queue::MessageRef addressed_copy(const queue::Message& message, std::string_view routing_key,
                                 const Address& address, std::int64_t expiration_ms) {
  const std::string name = std::string(kAddressPrefix) + std::to_string(address.qos) +
                           (address.retain ? "r" : "-") + std::to_string(address.subscription_id);
  return queue::rebuilt(
      message, {.exchange = name, .routing_key = routing_key, .expiration_ms = expiration_ms});
}

std::optional<Address> address_of(const queue::Message& message) {
  std::string_view terms = message.exchange();
  if (!terms.starts_with(kAddressPrefix)) return std::nullopt;
  terms.remove_prefix(kAddressPrefix.size());
  if (terms.size() < 3 || terms[0] < '0' || terms[0] > '2') return std::nullopt;
  const std::uint32_t id = whole_number<std::uint32_t>(terms.substr(2)).value_or(0);
  return Address{static_cast<std::uint8_t>(terms[0] - '0'), terms[1] == 'r',
                 std::min(id, wire::kVarintMax)};
}

}  // namespace leveret::server::mqtt
