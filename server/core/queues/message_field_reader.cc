#include "server/core/queues/message_field_reader.h"

#include "config/model/router_settings.h"
#include "protocol/properties.h"
#include "server/core/queues/delivery_count.h"

namespace leveret::server {
namespace {

std::uint64_t rule_body_bytes_max() {
  static const std::uint64_t bytes = config::RouterSettings().body_bytes_max;
  return bytes;
}

}  // namespace

config::rule::FieldSource& MessageFieldReader::open(const queue::Message& message) {
  protocol::BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  request_.exchange = message.exchange();
  request_.routing_key = message.routing_key();
  request_.headers = properties.headers.value_or(protocol::FieldTable());
  request_.properties = message.properties();
  request_.body = message.body();
  return open_request(request_);
}

config::rule::FieldSource& MessageFieldReader::open_request(const exchange::RouteRequest& request) {
  fields_.forget();
  fields_.show(request, rule_body_bytes_max());
  return fields_;
}

config::rule::FieldSource& MessageFieldReader::open_returned(const queue::Message& message,
                                                             std::uint32_t delivery_count) {
  open(message);
  counted_headers_ = headers_with_delivery_count(request_.headers, delivery_count);
  spend(counted_headers_.size());
  request_.headers = protocol::FieldTable(counted_headers_);
  return fields_;
}

config::rule::Value MessageFieldReader::read_large_body(const queue::Message& message,
                                                        const config::rule::Field& field) {
  using Kind = config::rule::Field::Kind;
  if (message.body_size() <= rule_body_bytes_max()) return {};
  if (field.kind == Kind::kBody) {
    spend(message.body_size());
    return config::rule::Value::of_text(message.body());
  }
  if (field.kind != Kind::kJson) return {};
  const config::rule::Value value = large_json_.find(message.body(), field);
  spend(large_json_.bytes_read());
  return value;
}

}  // namespace leveret::server
