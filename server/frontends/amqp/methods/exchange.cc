#include <string>
#include <utility>

#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"

namespace leveret::server {
namespace {

void on_exchange_declare(Channel& channel, std::string_view args) {
  protocol::ExchangeDeclare declare;
  if (!channel.decode(args, &declare)) return;
  ExchangeDeclaration wanted;
  wanted.name = declare.exchange;
  wanted.type = declare.type;
  wanted.passive = declare.passive;
  wanted.durable = declare.durable;
  wanted.auto_delete = declare.auto_delete;
  wanted.internal = declare.internal;
  wanted.arguments = declare.arguments.bytes();
  channel.session().client().declare_exchange(
      std::move(wanted), reply_or_fail(channel, declare.nowait, protocol::ExchangeDeclareOk{}));
}

void on_exchange_delete(Channel& channel, std::string_view args) {
  protocol::ExchangeDelete request;
  if (!channel.decode(args, &request)) return;
  channel.session().client().delete_exchange(
      request.exchange, request.if_unused,
      reply_or_fail(channel, request.nowait, protocol::ExchangeDeleteOk{}));
}

template <typename Request, typename Ok>
void on_binding(Channel& channel, std::string_view args, bool add, Ok ok) {
  Request request;
  if (!channel.decode(args, &request)) return;
  exchange::Binding binding;
  binding.source = request.source;
  binding.destination = request.destination;
  binding.to_exchange = true;
  binding.routing_key = request.routing_key;
  binding.arguments = request.arguments.bytes();
  channel.session().client().change_binding(std::move(binding), add,
                                            reply_or_fail(channel, request.nowait, ok));
}

}  // namespace

void on_exchange_method(Channel& channel, std::uint16_t method_id, std::string_view args) {
  switch (method_id) {
    case protocol::ExchangeDeclare::method_id:
      return on_exchange_declare(channel, args);
    case protocol::ExchangeDelete::method_id:
      return on_exchange_delete(channel, args);
    case protocol::ExchangeBind::method_id:
      return on_binding<protocol::ExchangeBind>(channel, args, true, protocol::ExchangeBindOk{});
    case protocol::ExchangeUnbind::method_id:
      return on_binding<protocol::ExchangeUnbind>(channel, args, false,
                                                  protocol::ExchangeUnbindOk{});
    default:
      return refuse_unknown_method(channel);
  }
}

}  // namespace leveret::server
