#include "protocol/amqp10/outgoing_message.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "protocol/amqp10/address.h"
#include "protocol/amqp10/field_values.h"
#include "protocol/amqp10/header_mapping.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"
#include "protocol/utf8.h"

namespace leveret::protocol::amqp10 {
namespace {

MessageHeader message_header_of(const BasicProperties& properties) {
  MessageHeader header{properties.delivery_mode == 2, properties.priority};
  if (!properties.expiration) return header;
  if (const auto ms = whole_number<std::uint64_t>(*properties.expiration))
    header.ttl_ms = static_cast<std::uint32_t>(std::min<std::uint64_t>(*ms, UINT32_MAX));
  return header;
}

void write_header_section(const MessageHeader& header, const DeliveryFacts& facts,
                          const std::optional<FieldValue>& deaths, std::string& out) {
  Writer writer(out);
  const auto fields = writer.begin_fields(Descriptor::kHeader);
  writer.boolean(header.durable);
  header.priority ? writer.uint8(*header.priority) : writer.null();
  header.ttl_ms ? writer.uint32(*header.ttl_ms) : writer.null();
  writer.boolean(facts.first_acquirer && !deaths);
  writer.uint32(facts.delivery_count + (deaths ? failures_before_death(*deaths) : 0)).end(fields);
}

// Any client can claim this type. Other sections in its body would let it forge a user-id.
bool has_encoded_body(const BasicProperties& properties, std::string_view body) {
  if (properties.type != kEncodedBodyType && properties.content_type != kEncodedBodyContentType)
    return false;
  Sections sections;
  return !parse_sections(body, &sections) && !sections.body.empty() &&
         sections.body.data() == body.data() &&
         sections.body.size() + sections.footer.size() == body.size();
}

bool is_application_header(const FieldTable::Entry& header) {
  return !header.name.starts_with("x-") && !header.value.table() && !header.value.array() &&
         valid_utf8(header.name);
}

void write_id_or_header(Writer& writer, std::optional<std::string_view> property,
                        const FieldValue& header) {
  // Applications use headers of these names too, with short texts.
  if (!property && (header.type == 'x' || header.string().value_or("").size() > kShortStringMax)) {
    write_field(writer, header);
  } else {
    write_id(writer, property);
  }
}

// The queue enforces the TTL. If it delivers the message after its absolute-expiry-time, the TTL
// has started again, for example at a restore.
bool has_restarted_ttl(const BasicProperties& properties, const Trailer& trailer,
                       std::int64_t wall_ms) {
  if (!properties.expiration) return false;
  const auto expiry =
      MessageProperties::of(Value::of(trailer.properties_section)).absolute_expiry_time.timestamp();
  return expiry && *expiry <= wall_ms;
}

bool is_same_field(const FieldValue& a, const FieldValue& b) {
  return a.type == b.type && a.payload == b.payload;
}

}  // namespace

EncodedMessage OutgoingMessage::encode(const StoredForm& stored, const DeliveryFacts& facts) {
  reset();
  const BasicProperties properties = decode_properties(stored.properties);
  const Trailer trailer = Trailer::parse(stored.trailer, stored.body.size()).value_or(Trailer());
  const std::optional<FieldValue> deaths = properties.header_table().find("x-death");
  write_header_section(message_header_of(properties), facts, deaths, out_);
  if (trailer.kind == TrailerKind::kAnnotationsOnly) {
    const bool is_encoded = has_encoded_body(properties, stored.body);
    write_annotations(properties, trailer, facts,
                      /*with_type=*/!is_encoded || properties.type != kEncodedBodyType);
    write_converted_properties(properties, facts.mqtt_exchange);
    write_application_properties(properties.header_table());
    if (!is_encoded) Writer(out_).described(Descriptor::kData).binary_header(stored.body.size());
    return {out_, stored.body, {}};
  }
  write_annotations(properties, trailer, facts, /*with_type=*/false);
  const bool keeps_expiry = !facts.client_drops_expired ||
                            (!deaths && !has_restarted_ttl(properties, trailer, facts.wall_ms));
  if (!write_changed_properties(properties, trailer.properties_section, keeps_expiry))
    out_.append(trailer.properties_section);
  out_.append(trailer.application_section);
  if (trailer.kind == TrailerKind::kPrefixedBody)
    return {out_.append(trailer.body_starts), stored.body, trailer.footer};
  std::string_view starts = trailer.body_starts;
  std::string_view content = stored.body;
  while (const auto start = DataStart::cut(&starts)) {
    out_.append(start->bytes).append(content.substr(0, start->content_size));
    content.remove_prefix(start->content_size);
  }
  return {out_, {}, trailer.footer};
}

MessageMetadata OutgoingMessage::metadata(const StoredForm& stored,
                                          std::string_view mqtt_exchange) {
  reset();
  const BasicProperties properties = decode_properties(stored.properties);
  const Trailer trailer = Trailer::parse(stored.trailer, stored.body.size()).value_or(Trailer());
  std::string_view application = trailer.application_section;
  std::string_view section = trailer.properties_section;
  if (trailer.kind == TrailerKind::kAnnotationsOnly) {
    write_converted_properties(properties, mqtt_exchange);
    const std::size_t size = out_.size();
    write_application_properties(properties.header_table());
    section = std::string_view(out_).substr(0, size);
    application = std::string_view(out_).substr(size);
  } else if (write_changed_properties(properties, section)) {
    section = out_;
  }
  return {message_header_of(properties), MessageProperties::of(Value::of(section)),
          Value::of(application).inner()};
}

void OutgoingMessage::reset() {
  if (out_.capacity() > kConverterBytesKept) std::string().swap(out_);
  out_.clear();
}

void OutgoingMessage::collect_headers(FieldTable table, bool (*wanted)(const FieldTable::Entry&)) {
  headers_.clear();
  for (const auto& header : table) {
    if (wanted(header))
      headers_.push_back({header.name, header.value, static_cast<std::uint32_t>(headers_.size())});
  }
  if (headers_.size() < 2) return;
  // A map must not repeat a key. The first header counts, as it does for routing.
  std::ranges::sort(headers_, [](const NamedHeader& a, const NamedHeader& b) {
    return std::tie(a.name, a.position) < std::tie(b.name, b.position);
  });
  const auto has_same_name = [](const NamedHeader& a, const NamedHeader& b) {
    return a.name == b.name;
  };
  headers_.erase(std::unique(headers_.begin(), headers_.end(), has_same_name), headers_.end());
}

OutgoingMessage::NamedHeader* OutgoingMessage::find_header(std::string_view name) {
  const auto at = std::ranges::lower_bound(headers_, name, {}, &NamedHeader::name);
  return at != headers_.end() && at->name == name ? &*at : nullptr;
}

void OutgoingMessage::write_annotations(const BasicProperties& properties, const Trailer& trailer,
                                        const DeliveryFacts& facts, bool with_type) {
  collect_headers(properties.header_table(), is_annotation_header);
  if (!headers_.empty()) skip_headers_of_bare_message(trailer);
  Writer writer(out_);
  const auto map = writer.described(Descriptor::kMessageAnnotations).begin_map();
  if (!trailer.annotations.empty()) write_stored_annotations(writer, trailer);
  for (const NamedHeader& header : headers_) {
    if (!header.is_sent && header.name != kAcquiredAnnotation)
      write_annotation(writer, {header.name, header.value});
  }
  if (facts.acquired_count > 0) writer.symbol(kAcquiredAnnotation).uint32(facts.acquired_count);
  if (with_type && properties.type)
    write_field(writer.symbol(kTypeAnnotation), {'S', *properties.type});
  write_field(writer.symbol(kExchangeAnnotation), {'S', facts.exchange});
  write_field(writer.symbol(kRoutingKeyAnnotation), {'S', facts.routing_key});
  writer.end(map);
}

void OutgoingMessage::skip_headers_of_bare_message(const Trailer& trailer) {
  const auto skip_id = [&](std::string_view name, Value MessageProperties::*id) {
    NamedHeader* header = find_header(name);
    if (header == nullptr) return;
    const auto original =
        id_header_of(MessageProperties::of(Value::of(trailer.properties_section)).*id);
    header->is_sent = original && is_same_field(header->value, *original);
  };
  skip_id(kMessageIdHeader, &MessageProperties::message_id);
  skip_id(kCorrelationIdHeader, &MessageProperties::correlation_id);
  for (const auto& [key, value] : Value::of(trailer.application_section).inner().entries()) {
    const std::string_view name = header_of_application_property(key);
    NamedHeader* header = find_header(name);
    projected_.clear();
    if (header != nullptr && add_field(projected_, name, value))
      header->is_sent |= is_same_field(header->value, FieldTable(projected_.bytes()).get(name));
  }
}

// An annotation keeps its bytes, and so its type, unless the broker has changed or removed its
// header.
void OutgoingMessage::write_stored_annotations(Writer& writer, const Trailer& trailer) {
  for (const auto& [key, value] : Value::of(trailer.annotations).entries()) {
    const std::string_view text = key.text().value_or("");
    if (text == kExchangeAnnotation || text == kRoutingKeyAnnotation || text == kAcquiredAnnotation)
      continue;
    const std::string_view name = header_of_annotation(text);
    NamedHeader* header = find_header(name);
    projected_.clear();
    if (!name.empty() && add_annotation_header(projected_, name, value)) {
      if (header == nullptr ||
          !is_same_field(header->value, FieldTable(projected_.bytes()).get(name)))
        continue;
      header->is_sent = true;
    }
    if (header == nullptr || header->is_sent) writer.value(key).value(value);
  }
}

bool OutgoingMessage::write_changed_properties(const BasicProperties& properties,
                                               std::string_view section, bool keeps_expiry) {
  Items rest = Value::of(section).inner().items();
  if (rest.size() < 2 && !properties.reply_to && !properties.correlation_id) return false;
  const Value message_id = rest.next();
  const Value user_id = rest.next();
  const Value to = rest.next();
  const Value subject = rest.next();
  const Value reply_to = rest.next();
  const Value correlation_id = rest.next();
  const bool keeps_user = user_id.payload().empty() || user_id.payload() == properties.user_id;
  const bool keeps_reply_to = reply_to_property_of(reply_to, &scratch_) == properties.reply_to;
  const bool keeps_correlation =
      id_property_of(correlation_id, &scratch_) == properties.correlation_id;
  if (keeps_user && keeps_reply_to && keeps_correlation && keeps_expiry) return false;

  Writer writer(out_);
  const auto fields = writer.begin_fields(Descriptor::kProperties);
  writer.value(message_id).value(keeps_user ? user_id : Value()).value(to).value(subject);
  if (keeps_reply_to) {
    writer.value(reply_to);
  } else {
    write_reply_to(writer, properties.reply_to);
  }
  if (keeps_correlation) {
    writer.value(correlation_id);
  } else {
    write_id(writer, properties.correlation_id);
  }
  const Value content_type = rest.next();
  const Value content_encoding = rest.next();
  const Value expiry = rest.next();
  writer.value(content_type).value(content_encoding).value(keeps_expiry ? expiry : Value());
  for (const Value& field : rest) writer.value(field);
  writer.end(fields);
  return true;
}

void OutgoingMessage::write_converted_properties(const BasicProperties& properties,
                                                 std::string_view mqtt_exchange) {
  const FieldTable headers = properties.header_table();
  const std::size_t start = out_.size();
  Writer writer(out_);
  const auto fields = writer.begin_fields(Descriptor::kProperties);
  write_id_or_header(writer, properties.message_id, headers.get(kMessageIdHeader));
  properties.user_id ? writer.binary(*properties.user_id) : writer.null();
  writer.null().null();  // to and subject
  if (const auto topic = headers.get("x-reply-to-topic").string(); topic && !properties.reply_to) {
    writer.string(exchange_address(mqtt_exchange, *topic));
  } else {
    write_reply_to(writer, properties.reply_to);
  }
  write_id_or_header(writer, properties.correlation_id, headers.get(kCorrelationIdHeader));
  for (const auto& text : {properties.content_type, properties.content_encoding})
    (text && valid_utf8(*text)) ? writer.symbol(*text) : writer.null();
  writer.null();  // absolute-expiry-time
  const std::uint64_t seconds = properties.timestamp.value_or(UINT64_MAX);
  seconds <= INT64_MAX / 1000 ? writer.timestamp(static_cast<std::int64_t>(seconds) * 1000)
                              : writer.null();
  if (properties.app_id && valid_utf8(*properties.app_id)) writer.string(*properties.app_id);
  writer.end(fields);
  if (Value::of(std::string_view(out_).substr(start)).inner().items().empty()) out_.resize(start);
}

void OutgoingMessage::write_application_properties(FieldTable table) {
  collect_headers(table, is_application_header);
  if (headers_.empty()) return;
  Writer writer(out_);
  const auto map = writer.described(Descriptor::kApplicationProperties).begin_map();
  for (const NamedHeader& header : headers_) write_field(writer.string(header.name), header.value);
  writer.end(map);
}

}  // namespace leveret::protocol::amqp10
