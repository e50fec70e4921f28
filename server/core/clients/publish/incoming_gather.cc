#include "server/core/clients/publish/incoming_gather.h"

#include <utility>

#include "config/model/refusals.h"
#include "exchange/types/delayed.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/core/clients/publish/loop_gathers.h"

namespace leveret::server {

ErrorResult IncomingGather::read(const Publish& publish, protocol::BasicProperties* properties) {
  const protocol::FieldTable headers = *properties->headers;
  if (auto error = read_gather_options(headers, &options_)) return error;
  const std::string_view reply_to = properties->reply_to.value_or("");
  if (reply_to.empty()) {
    return config::precondition_error(
        "a message with the header 'x-gather' needs the property reply_to; set it to a queue or to "
        "amq.rabbitmq.reply-to");
  }
  if (auto error = check_destination(publish, headers)) return error;

  LoopGathers& gathers = gathers_of(connection_.loop());
  GatherAddress address = gathers.new_address();
  if (options_.replies == 0) address.responder = kUnknownResponder;
  if (requester_ == nullptr || requester_loop_ != address.loop ||
      requester_->reply_to != reply_to) {
    const ClientContext& client = connection_.client();
    requester_ = gathers.make_requester(client.vhost_name(), client.identity(), reply_to);
    requester_loop_ = address.loop;
  }
  request_.token = address.token;
  request_.options = options_;
  request_.requester = requester_;
  request_.correlation_id = properties->correlation_id;
  request_.persistent = properties->delivery_mode == 2;
  request_.sent_properties = publish.mandatory ? publish.sent_properties : "";

  write_gather_address(address, &address_);
  properties->reply_to = address_;
  headers_.clear();
  append_without_gather_headers(headers, &headers_);
  properties->headers = protocol::FieldTable(headers_);
  return std::nullopt;
}

ErrorResult IncomingGather::check_destination(const Publish& publish,
                                              protocol::FieldTable headers) const {
  if (publish.exchange.empty() && publish.routing_key.starts_with(kReplyTo)) {
    return config::precondition_error(
        "a message to a reply address cannot start a gather; remove the header 'x-gather'");
  }
  const auto info = connection_.client().vhost()->routes->find_exchange(publish.exchange);
  if (info && info->type == exchange::ExchangeType::kDelayedMessage) {
    return config::precondition_error("a gather cannot be published to the delayed exchange '" +
                                      std::string(publish.exchange) + "'; use another exchange");
  }
  // A binding may lead to a delayed exchange, whose recipients are not known before the delay ends.
  if (exchange::delay_of(headers) > 0)
    return config::precondition_error("a gather cannot be delayed; remove the header 'x-delay'");
  return std::nullopt;
}

GatherPtr IncomingGather::reserve() {
  return gathers_of(connection_.loop()).reserve(std::move(request_));
}

protocol::AmqpError gather_limit_error() {
  return config::precondition_error(
      "the broker cannot open another gather; try again later, or raise limits.gather_max or "
      "limits.gather_memory");
}

}  // namespace leveret::server
