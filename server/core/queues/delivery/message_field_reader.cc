#include "server/core/queues/delivery/message_field_reader.h"

#include "config/model/router_settings.h"
#include "protocol/amqp10/stored_form.h"
#include "server/core/queues/delivery/delivery_count.h"
#include "server/core/queues/publish/ingress.h"

namespace leveret::server {
config::rule::FieldSource& MessageFieldReader::open(const queue::Message& message) {
  request_ = route_request_of(message, message.exchange());
  return open_request(request_);
}

config::rule::FieldSource& MessageFieldReader::open_request(const exchange::RouteRequest& request) {
  fields_.forget();
  fields_.show(request);
  return fields_;
}

config::rule::FieldSource& MessageFieldReader::open_returned(const queue::Message& message,
                                                             std::uint32_t delivery_count) {
  open(message);
  protocol::FieldTableBuilder headers;
  headers.copy_without(request_.headers, {kDeliveryCountHeader});
  counted_headers_ = headers.int64(kDeliveryCountHeader, delivery_count).take();
  spend(counted_headers_.size());
  request_.headers = protocol::FieldTable(counted_headers_);
  return fields_;
}

config::rule::Value MessageFieldReader::read_large_body(const queue::Message& message,
                                                        const config::rule::Field& field) {
  using Kind = config::rule::Field::Kind;
  const std::string_view body =
      protocol::amqp10::unwrapped_body(message.properties(), message.body());
  if (body.size() <= config::kExaminedBodyDefault) return {};
  if (field.kind == Kind::kBody) {
    spend(message.body_size());
    return config::rule::Value::of_text(body);
  }
  if (field.kind != Kind::kJson) return {};
  const config::rule::Value value = large_json_.find(body, field);
  spend(large_json_.bytes_read());
  return value;
}

}  // namespace leveret::server
