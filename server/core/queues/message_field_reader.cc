#include "server/core/queues/message_field_reader.h"

#include "config/model/router_settings.h"
#include "protocol/properties.h"

namespace leveret::server {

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
  static const std::uint64_t body_bytes_max = config::RouterSettings().body_bytes_max;
  fields_.forget();
  fields_.show(request, body_bytes_max);
  return fields_;
}

}  // namespace leveret::server
