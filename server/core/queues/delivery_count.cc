#include "server/core/queues/delivery_count.h"

#include <string>
#include <string_view>

#include "protocol/properties.h"
#include "queue/message_headers.h"

namespace leveret::server {

std::string headers_with_delivery_count(protocol::FieldTable original, std::uint32_t count) {
  constexpr std::string_view kDeliveryCount = "x-delivery-count";
  protocol::FieldTableBuilder headers;
  for (const auto& header : original) {
    if (header.name != kDeliveryCount) headers.value(header.name, header.value);
  }
  return headers.int64(kDeliveryCount, count).take();
}

queue::MessageRef with_delivery_count(const queue::Message& message, std::uint32_t count) {
  protocol::BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  const std::string table =
      headers_with_delivery_count(properties.headers.value_or(protocol::FieldTable()), count);
  return with_headers(message, protocol::FieldTable(table));
}

}  // namespace leveret::server
