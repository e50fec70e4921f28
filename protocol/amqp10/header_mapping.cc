#include "protocol/amqp10/header_mapping.h"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/amqp10/address.h"
#include "protocol/amqp10/field_values.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"
#include "protocol/utf8.h"

namespace leveret::protocol::amqp10 {
namespace {

constexpr std::string_view kCcHeader = "CC";
constexpr std::string_view kDeathsAnnotation = "x-opt-deaths";
constexpr std::string_view kDeathsHeader = "x-death";
constexpr std::string_view kReceivedAnnotation = "x-opt-rabbitmq-received-time";
constexpr std::string_view kReceivedHeader = "timestamp_in_ms";
constexpr std::string_view kReplyQueuePrefix = "/queues/";

std::string death_table_of(const Value& death) {
  FieldTableBuilder table;
  for (const auto& [key, value] : death.entries()) {
    const std::string_view name = key.text().value_or("");
    if (const auto ttl_ms = value.unsigned_integer(); ttl_ms && name == "ttl") {
      table.string("original-expiration", std::to_string(*ttl_ms));
    } else if (!name.empty()) {
      add_field(table, name == "first-time" ? "time" : name, value);
    }
  }
  return table.take();
}

void write_death_keys(Writer& writer, const FieldValue& keys) {
  const auto array = writer.begin_array(Type::kString);
  for (const FieldValue& key : keys.items()) {
    if (key.is_text() && valid_utf8(key.payload)) writer.string(key.payload);
  }
  writer.end(array);
}

// A client may have set the header, so any field can be missing or have another type.
void write_death(Writer& writer, FieldTable death) {
  const auto map = writer.begin_map();
  for (const auto& [name, value] : death) {
    if (name == "reason" && value.is_text() && valid_utf8(value.payload)) {
      writer.symbol(name).symbol(value.payload);
    } else if (const std::int64_t count = value.integer().value_or(-1);
               name == "count" && count >= 0) {
      writer.symbol(name).uint64(static_cast<std::uint64_t>(count));
    } else if (name == "routing-keys") {
      write_death_keys(writer.symbol(name), value);
    } else if (name == "original-expiration") {
      if (const auto ttl_ms = whole_number<std::uint32_t>(value.payload))
        writer.symbol("ttl").uint32(*ttl_ms);
    } else if (valid_utf8(name) && name != kFailuresField) {
      write_field(writer.symbol(name == "time" ? "first-time" : name), value);
    }
  }
  if (const auto time = death.find("time"); time && !death.find("last-time"))
    write_field(writer.symbol("last-time"), *time);
  writer.end(map);
}

// Accepts only the spelling of uuid_urn(), so that a reply brings the same text back.
std::optional<std::array<char, 16>> uuid_of_urn(std::string_view text) {
  constexpr std::string_view kPrefix = "urn:uuid:";
  constexpr std::string_view kDigits = "0123456789abcdef";
  if (text.size() != kPrefix.size() + 36 || !text.starts_with(kPrefix)) return std::nullopt;
  std::array<char, 16> bytes{};
  std::size_t at = kPrefix.size();
  for (std::size_t i = 0; i < bytes.size(); ++i, at += 2) {
    if (i == 4 || i == 6 || i == 8 || i == 10) {
      if (text[at++] != '-') return std::nullopt;
    }
    const std::size_t high = kDigits.find(text[at]);
    const std::size_t low = kDigits.find(text[at + 1]);
    if (std::max(high, low) == std::string_view::npos) return std::nullopt;
    bytes[i] = static_cast<char>(high << 4 | low);
  }
  return bytes;
}

}  // namespace

std::string_view header_of_annotation(std::string_view key) {
  if (key == kCcAnnotation) return kCcHeader;
  if (key == kDeathsAnnotation) return kDeathsHeader;
  if (key == kReceivedAnnotation) return kReceivedHeader;
  if (!key.starts_with("x-") || key.size() > kShortStringMax || key == kExchangeAnnotation ||
      key == kRoutingKeyAnnotation || key == kTypeAnnotation || key == kDeathsHeader ||
      !valid_utf8(key))
    return {};
  return key;
}

bool add_annotation_header(FieldTableBuilder& table, std::string_view name, const Value& value) {
  if (value.payload().size() > kAnnotationHeaderBytesMax) return false;
  if (name == kReceivedHeader) {
    const auto time_ms = value.timestamp();
    if (time_ms) table.int64(name, *time_ms);
    return time_ms.has_value();
  }
  if (name != kDeathsHeader) return add_field(table, name, value);
  std::string deaths;
  for (const Value& death : value.items()) append_array_table(deaths, death_table_of(death));
  table.array(name, deaths);
  return true;
}

std::string_view header_of_application_property(const Value& key) {
  const std::string_view name = short_text_of(key).value_or("");
  const bool is_reserved = name == kCcHeader || name == "BCC" || name == kDeathsHeader ||
                           name == "x-stream-offset" || name == "x-delivery-count";
  return is_reserved ? "" : name;
}

bool is_annotation_header(const FieldTable::Entry& header) {
  if (header.name == kCcHeader) return header.value.array() || header.value.is_void();
  if (header.name == kDeathsHeader) return header.value.array().has_value();
  if (header.name == kReceivedHeader) return header.value.integer().has_value();
  return header.name.starts_with("x-") && header_of_annotation(header.name) == header.name;
}

void write_annotation(Writer& writer, const FieldTable::Entry& header) {
  if (header.name == kReceivedHeader) {
    writer.symbol(kReceivedAnnotation).timestamp(header.value.integer().value_or(0));
  } else if (header.name == kDeathsHeader) {
    const auto array = writer.symbol(kDeathsAnnotation).begin_array(Type::kMap);
    for (const FieldValue& death : header.value.items()) write_death(writer, death.entries());
    writer.end(array);
  } else {
    write_field(writer.symbol(header.name == kCcHeader ? kCcAnnotation : header.name),
                header.value);
  }
}

std::optional<std::string_view> short_text_of(const Value& value) {
  const auto text = value.text();
  return text && text->size() <= kShortStringMax ? text : std::nullopt;
}

std::optional<std::string_view> id_property_of(const Value& id, std::string* scratch) {
  if (id.is_null() || id.text()) return short_text_of(id);
  if (const auto uuid = id.uuid()) return *scratch = uuid_urn(*uuid);
  if (const auto number = id.unsigned_integer()) return *scratch = std::to_string(*number);
  return std::nullopt;
}

std::optional<std::string_view> reply_to_property_of(const Value& address, std::string* scratch) {
  std::string_view queue = address.text().value_or("");
  if (!queue.starts_with(kReplyQueuePrefix)) return short_text_of(address);
  queue.remove_prefix(kReplyQueuePrefix.size());
  // An escape has three bytes.
  if (queue.size() <= 3 * kShortStringMax && queue.find('%') != std::string_view::npos) {
    auto decoded = percent_decode(queue);
    if (!decoded) return short_text_of(address);
    queue = *scratch = std::move(*decoded);
  }
  return queue.size() <= kShortStringMax ? std::optional(queue) : std::nullopt;
}

std::optional<FieldValue> id_header_of(const Value& id) {
  if (id.binary()) return FieldValue{'x', id.payload()};
  if (id.text() && !short_text_of(id)) return FieldValue{'S', id.payload()};
  return std::nullopt;
}

void write_id(Writer& writer, std::optional<std::string_view> property) {
  if (!property) {
    writer.null();
  } else if (const auto uuid = uuid_of_urn(*property)) {
    writer.uuid({uuid->data(), uuid->size()});
  } else {
    write_field(writer, {'S', *property});
  }
}

void write_reply_to(Writer& writer, std::optional<std::string_view> property) {
  if (!property || property->empty()) {
    writer.null();
  } else if (property->starts_with('/') && valid_utf8(*property) && parse_address(*property)) {
    // A STOMP client has set it, or a shovel has brought it from a 1.0 client.
    writer.string(*property);
  } else {
    writer.string(queue_address(*property));
  }
}

std::uint32_t failures_before_death(const FieldValue& deaths) {
  for (const FieldValue& death : deaths.items()) {
    if (const auto entry = death.table())
      return static_cast<std::uint32_t>(
          std::clamp<std::int64_t>(entry->integer_or(kFailuresField, 0), 0, INT32_MAX));
  }
  return 0;
}

}  // namespace leveret::protocol::amqp10
