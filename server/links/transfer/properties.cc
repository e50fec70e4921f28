#include "server/links/transfer/properties.h"

#include <ctime>

#include "protocol/link_headers.h"
#include "protocol/named_properties.h"

namespace leveret::server {

std::string forwarded_properties(const config::ShovelSettings& settings, std::string_view stamp,
                                 std::string_view encoded) {
  using protocol::FieldTable;
  if (!changes_properties(settings)) return std::string(encoded);
  protocol::BasicProperties properties;
  if (protocol::parse_properties(encoded, &properties) != protocol::WireError::kNone)
    return std::string(encoded);
  const std::optional<FieldTable> own = properties.headers;
  properties.headers.reset();
  protocol::set_named_properties(FieldTable(settings.publish_properties), &properties);
  const FieldTable added = properties.header_table();

  protocol::FieldTableBuilder headers;
  std::string trail;
  protocol::append_array_table(trail, stamp);
  const auto keep = [&](std::string_view name, const protocol::FieldValue& value) {
    if (settings.add_forward_headers && name == "x-shovelled") {
      trail += value.items().bytes();
    } else if (!settings.add_timestamp_header || name != "x-shovelled-timestamp") {
      headers.value(name, value);
    }
  };
  for (const auto& [name, value] : own.value_or(FieldTable())) {
    if (!added.find(name)) keep(name, value);
  }
  for (const auto& [name, value] : added) keep(name, value);
  if (settings.add_forward_headers) headers.array("x-shovelled", trail);
  if (settings.add_timestamp_header) headers.int64("x-shovelled-timestamp", std::time(nullptr));
  if (own || !headers.bytes().empty()) properties.headers = FieldTable(headers.bytes());
  return protocol::encode_properties(properties);
}

bool sets_bare_properties(const config::ShovelSettings& settings) {
  protocol::BasicProperties set;
  protocol::set_named_properties(protocol::FieldTable(settings.publish_properties), &set);
  for (const auto& header : set.header_table()) {
    if (!header.name.starts_with("x-")) return true;
  }
  return set.content_type || set.content_encoding || set.message_id || set.timestamp || set.type ||
         set.user_id || set.app_id;
}

std::optional<std::string> without_trailer(std::string_view encoded) {
  if (encoded.find(protocol::kTrailerHeader) == std::string_view::npos ||
      !find_header(encoded, protocol::kTrailerHeader))
    return std::nullopt;
  protocol::BasicProperties properties = protocol::decode_properties(encoded);
  protocol::FieldTableBuilder headers;
  headers.copy_without(properties.header_table(), {protocol::kTrailerHeader});
  properties.headers = protocol::FieldTable(headers.bytes());
  if (headers.bytes().empty()) properties.headers.reset();
  return protocol::encode_properties(properties);
}

std::string without_delivery_count(std::string_view encoded) {
  protocol::BasicProperties properties;
  if (protocol::parse_properties(encoded, &properties) != protocol::WireError::kNone)
    return std::string(encoded);
  protocol::FieldTableBuilder headers;
  headers.copy_without(properties.header_table(),
                       {"x-delivery-count", "x-acquired-count", "x-received-from"});
  properties.headers = protocol::FieldTable(headers.bytes());
  return protocol::encode_properties(properties);
}

std::optional<protocol::FieldValue> find_header(std::string_view encoded, std::string_view name) {
  protocol::BasicProperties properties;
  if (protocol::parse_properties(encoded, &properties) != protocol::WireError::kNone)
    return std::nullopt;
  return properties.header_table().find(name);
}

}  // namespace leveret::server
