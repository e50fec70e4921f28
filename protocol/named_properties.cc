#include "protocol/named_properties.h"

#include <limits>
#include <optional>
#include <string_view>
#include <utility>

#include "protocol/limits.h"

namespace leveret::protocol {
namespace {

using TextProperty = std::optional<std::string_view> BasicProperties::*;
constexpr auto kTextProperties = std::to_array<std::pair<std::string_view, TextProperty>>({
    {"content_type", &BasicProperties::content_type},
    {"content_encoding", &BasicProperties::content_encoding},
    {"correlation_id", &BasicProperties::correlation_id},
    {"reply_to", &BasicProperties::reply_to},
    {"expiration", &BasicProperties::expiration},
    {"message_id", &BasicProperties::message_id},
    {"type", &BasicProperties::type},
    {"user_id", &BasicProperties::user_id},
    {"app_id", &BasicProperties::app_id},
    {"cluster_id", &BasicProperties::cluster_id},
});

template <typename Number>
void set_number_property(FieldTable named, const std::string& name,
                         std::optional<Number>* property) {
  const auto value = named.find(name);
  if (!value || value->is_void()) return;
  if (!std::in_range<Number>(value->integer().value_or(-1))) {
    throw std::invalid_argument(name + " should be a number from 0 to " +
                                std::to_string(std::numeric_limits<Number>::max()));
  }
  *property = static_cast<Number>(*value->integer());
}

}  // namespace

void set_named_properties(FieldTable named, BasicProperties* properties) {
  for (const auto& [name, member] : kTextProperties) {
    const auto value = named.find(name);
    if (!value || value->is_void()) continue;
    if (!value->string() || value->payload.size() > kShortStringMax) {
      throw std::invalid_argument(std::string(name) + " should be text of at most 255 bytes");
    }
    properties->*member = value->payload;
  }
  set_number_property(named, "delivery_mode", &properties->delivery_mode);
  set_number_property(named, "priority", &properties->priority);
  set_number_property(named, "timestamp", &properties->timestamp);
  if (const auto headers = named.find("headers")) {
    if (!headers->table() && !headers->payload.empty())
      throw std::invalid_argument("headers should be an object");
    properties->headers = FieldTable(headers->payload);
  }
}

std::string named_properties(const BasicProperties& properties) {
  FieldTableBuilder named;
  for (const auto& [name, member] : kTextProperties) {
    if (properties.*member) named.string(name, *(properties.*member));
  }
  if (properties.delivery_mode) named.int32("delivery_mode", *properties.delivery_mode);
  if (properties.priority) named.int32("priority", *properties.priority);
  if (properties.timestamp) named.timestamp("timestamp", *properties.timestamp);
  if (properties.headers) named.table("headers", properties.headers->bytes());
  return named.take();
}

}  // namespace leveret::protocol
