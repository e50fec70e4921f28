#include <optional>
#include <string>
#include <utility>

#include "config/model/arguments.h"
#include "config/model/exchange_rules.h"
#include "config/model/refusals.h"
#include "server/core/control/bindings.h"
#include "server/core/control/exchanges.h"
#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"
#include "server/frontends/amqp/names.h"
#include "server/frontends/amqp/questions.h"

namespace leveret::server {
namespace {

using config::Access;
using protocol::AmqpError;

// Runs `change` on the control loop, then sends `ok` or the error.
template <typename Change, typename Ok>
void change_definitions(Channel& channel, bool nowait, Change change, Ok ok) {
  ask_control<ErrorResult>(channel.session(), std::move(change),
                           [&channel, nowait, ok](const ErrorResult& error) {
                             if (error) return channel.fail(*error);
                             if (!nowait) channel.reply(ok);
                           });
}

// An exchange with an alternate needs read on itself and write on the alternate, if it is new.
ErrorResult refuse_alternate(Channel& channel, const std::string& name,
                             protocol::FieldTable arguments) {
  std::optional<std::string> alternate;
  // The control loop reports what is wrong with the arguments.
  if (config::parse_exchange_arguments({channel.session().vhost_name(), name}, arguments,
                                       &alternate) ||
      !alternate) {
    return std::nullopt;
  }
  if (auto refusal = refuse_access(channel, Access::kRead, "exchange", name)) return refusal;
  return refuse_access(channel, Access::kWrite, "exchange", *alternate);
}

// A new router declares and consumes its control queue, and publishes announcements, for this user.
ErrorResult refuse_router(Channel& channel, ExchangeDeclaration* wanted) {
  const protocol::FieldTable arguments(wanted->arguments);
  if (config::routing_type_name(wanted->type, arguments) != "x-router") return std::nullopt;
  if (auto error = config::read_router_arguments(arguments, &wanted->router)) return error;
  if (const std::string& queue = wanted->router.control_queue; !queue.empty()) {
    if (auto refusal = refuse_access(channel, Access::kConfigure, "queue", queue)) return refusal;
    if (auto refusal = refuse_access(channel, Access::kRead, "queue", queue)) return refusal;
  }
  const std::optional<std::string>& announce = wanted->router.announce_exchange;
  return announce ? refuse_access(channel, Access::kWrite, "exchange", *announce) : std::nullopt;
}

void on_exchange_declare(Channel& channel, std::string_view args) {
  protocol::ExchangeDeclare declare;
  if (!channel.decode(args, &declare)) return;
  Session& session = channel.session();
  ExchangeDeclaration wanted;
  wanted.vhost = session.vhost_name();
  wanted.name = strip_line_ends(declare.exchange);
  wanted.type = declare.type;
  wanted.passive = declare.passive;
  wanted.durable = declare.durable;
  wanted.auto_delete = declare.auto_delete;
  wanted.internal = declare.internal;
  wanted.arguments = declare.arguments.bytes();
  if (!declare.passive && !exchange::parse_exchange_type(declare.type)) {
    const bool mild = session.settings().compatibility.unknown_exchange_type_closes_channel;
    return channel.fail(protocol::make_error(
        mild ? protocol::ReplyCode::kPreconditionFailed : protocol::ReplyCode::kCommandInvalid,
        "unknown exchange type '" + std::string(declare.type) + "'"));
  }
  if (wanted.name.empty()) return channel.fail(config::default_exchange_error());
  if (!declare.passive) {
    if (!require_access(channel, Access::kConfigure, "exchange", wanted.name)) return;
    wanted.refusal_if_new = refuse_alternate(channel, wanted.name, declare.arguments);
    if (!wanted.refusal_if_new) wanted.refusal_if_new = refuse_router(channel, &wanted);
  }
  change_definitions(
      channel, declare.nowait,
      [wanted](Control& control, const Reply<ErrorResult>& reply) {
        declare_exchange(control, wanted, reply);
      },
      protocol::ExchangeDeclareOk{});
}

void on_exchange_delete(Channel& channel, std::string_view args) {
  protocol::ExchangeDelete request;
  if (!channel.decode(args, &request)) return;
  const std::string name = strip_line_ends(request.exchange);
  if (name.empty()) return channel.fail(config::default_exchange_error());
  if (!require_access(channel, Access::kConfigure, "exchange", name)) return;
  change_definitions(
      channel, request.nowait,
      [vhost = channel.session().vhost_name(), name, if_unused = request.if_unused](
          Control& control, const Reply<ErrorResult>& reply) {
        delete_exchange(control, vhost, name, if_unused, reply);
      },
      protocol::ExchangeDeleteOk{});
}

template <typename Request, typename Ok>
void on_binding(Channel& channel, std::string_view args, bool add, Ok ok) {
  Request request;
  if (!channel.decode(args, &request)) return;
  BindingChange change;
  change.vhost = channel.session().vhost_name();
  change.connection = channel.session().id();
  change.add = add;
  change.binding.source = strip_line_ends(request.source);
  change.binding.destination = strip_line_ends(request.destination);
  change.binding.to_exchange = true;
  change.binding.routing_key = request.routing_key;
  change.binding.arguments = exchange::sort_arguments(request.arguments.bytes());
  if (!check_binding_access(channel, &change)) return;
  change_definitions(
      channel, request.nowait,
      [change](Control& control, const Reply<ErrorResult>& reply) {
        change_binding(control, change, reply);
      },
      ok);
}

}  // namespace

bool check_binding_access(Channel& channel, BindingChange* change) {
  Session& session = channel.session();
  const exchange::Binding& binding = change->binding;
  if (!require_access(channel, Access::kWrite, binding.to_exchange ? "exchange" : "queue",
                      binding.destination)) {
    return false;
  }
  if (binding.source.empty() || (binding.to_exchange && binding.destination.empty())) {
    channel.fail(config::default_exchange_error());
    return false;
  }
  if (!require_access(channel, Access::kRead, "exchange", binding.source)) return false;
  if (!session.access()->allows_topic(Access::kRead, binding.source, binding.routing_key)) {
    change->refusal_if_topic = config::topic_refused_error(binding.routing_key, binding.source,
                                                           session.vhost_name(), session.user());
  }
  return true;
}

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
