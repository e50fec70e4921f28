#include "server/core/queues/delivery_count.h"

#include <string>
#include <string_view>

#include "protocol/properties.h"
#include "queue/message_headers.h"

namespace leveret::server {

queue::MessageRef with_delivery_count(const queue::Message& message, std::uint32_t count) {
  constexpr std::string_view kDeliveryCount = "x-delivery-count";
  protocol::BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  protocol::FieldTableBuilder headers;
  for (const auto& header : properties.headers.value_or(protocol::FieldTable())) {
    if (header.name != kDeliveryCount) headers.value(header.name, header.value);
  }
  headers.int64(kDeliveryCount, count);
  const std::string table = headers.take();
  return with_headers(message, protocol::FieldTable(table));
}

}  // namespace leveret::server
