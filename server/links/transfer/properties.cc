#include "server/links/transfer/properties.h"

#include <ctime>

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
  const FieldTable added = properties.headers.value_or(FieldTable());

  protocol::FieldTableBuilder headers;
  std::string trail;
  protocol::append_array_table(trail, stamp);
  const auto keep = [&](std::string_view name, const protocol::FieldValue& value) {
    if (settings.add_forward_headers && name == "x-shovelled") {
      trail += value.array().value_or(protocol::FieldArray()).bytes();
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

std::string without_delivery_count(std::string_view encoded) {
  protocol::BasicProperties properties;
  if (protocol::parse_properties(encoded, &properties) != protocol::WireError::kNone)
    return std::string(encoded);
  protocol::FieldTableBuilder headers;
  for (const auto& [name, value] : properties.headers.value_or(protocol::FieldTable())) {
    if (name != "x-delivery-count" && name != "x-acquired-count" && name != "x-received-from")
      headers.value(name, value);
  }
  properties.headers = protocol::FieldTable(headers.bytes());
  return protocol::encode_properties(properties);
}

std::optional<protocol::FieldValue> find_header(std::string_view encoded, std::string_view name) {
  protocol::BasicProperties properties;
  if (protocol::parse_properties(encoded, &properties) != protocol::WireError::kNone)
    return std::nullopt;
  return properties.headers.value_or(protocol::FieldTable()).find(name);
}

}  // namespace leveret::server
