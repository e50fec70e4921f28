#include <optional>
#include <string>
#include <utility>

#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"

namespace leveret::server {
namespace {

void on_queue_declare(Channel& channel, std::string_view args) {
  protocol::QueueDeclare declare;
  if (!channel.decode(args, &declare)) return;
  QueueDeclaration wanted;
  wanted.name = declare.queue;
  wanted.passive = declare.passive;
  wanted.durable = declare.durable;
  wanted.exclusive = declare.exclusive;
  wanted.auto_delete = declare.auto_delete;
  wanted.arguments = declare.arguments.bytes();
  channel.session().client().declare_queue(
      std::move(wanted), /*with_counts=*/!declare.nowait,
      [&channel, nowait = declare.nowait](const ClientContext::DeclaredQueue& result) {
        if (result.error) return channel.fail(*result.error);
        if (!result.name.starts_with(kReplyTo)) channel.set_last_queue(result.name);
        if (nowait) return;
        channel.reply(protocol::QueueDeclareOk{
            .queue = result.name,
            .message_count = static_cast<std::uint32_t>(result.ready),
            .consumer_count = static_cast<std::uint32_t>(result.consumers)});
      });
}

// Empty: an error was sent.
template <typename Request>
std::optional<exchange::Binding> binding_of(Channel& channel, const Request& request) {
  const auto name = channel.resolve_queue_name(request.queue);
  if (!name) return std::nullopt;
  exchange::Binding binding;
  binding.source = request.exchange;
  binding.destination = *name;
  // Both empty: the queue's name is the key, too.
  binding.routing_key = request.queue.empty() && request.routing_key.empty()
                            ? *name
                            : std::string(request.routing_key);
  binding.arguments = request.arguments.bytes();
  return binding;
}

void on_bind(Channel& channel, std::string_view args) {
  protocol::QueueBind bind;
  if (!channel.decode(args, &bind)) return;
  if (auto binding = binding_of(channel, bind)) {
    channel.session().client().change_binding(
        std::move(*binding), /*add=*/true,
        reply_or_fail(channel, bind.nowait, protocol::QueueBindOk{}));
  }
}

void on_unbind(Channel& channel, std::string_view args) {
  protocol::QueueUnbind unbind;
  if (!channel.decode(args, &unbind)) return;
  if (auto binding = binding_of(channel, unbind)) {
    channel.session().client().change_binding(
        std::move(*binding), /*add=*/false,
        reply_or_fail(channel, /*nowait=*/false, protocol::QueueUnbindOk{}));
  }
}

void on_purge(Channel& channel, std::string_view args) {
  protocol::QueuePurge purge;
  if (!channel.decode(args, &purge)) return;
  const auto name = channel.resolve_queue_name(purge.queue);
  if (!name) return;
  channel.session().client().purge_queue(
      *name, /*keep=*/true, [&channel, nowait = purge.nowait](const ClientContext::Purged& result) {
        if (result.error) return channel.fail(*result.error);
        if (nowait) return;
        channel.reply(
            protocol::QueuePurgeOk{.message_count = static_cast<std::uint32_t>(result.count)});
      });
}

void on_queue_delete(Channel& channel, std::string_view args) {
  protocol::QueueDelete request;
  if (!channel.decode(args, &request)) return;
  const auto name = channel.resolve_queue_name(request.queue);
  if (!name) return;
  DeleteQueue wanted;
  wanted.name = *name;
  wanted.if_unused = request.if_unused;
  wanted.if_empty = request.if_empty;
  Session& session = channel.session();
  session.client().delete_queue(
      std::move(wanted), [&channel, &session, nowait = request.nowait](const QueueDeleted& result) {
        if (result.error) {
          channel.fail(*result.error);
        } else if (!nowait) {
          channel.reply(
              protocol::QueueDeleteOk{.message_count = static_cast<std::uint32_t>(result.ready)});
        }
        session.channels().release_cancel_notices();
      });
  // The queue's consumers on this connection hear of their end after the answer.
  if (session.is_paused()) session.channels().hold_cancel_notices();
}

}  // namespace

void on_queue_method(Channel& channel, std::uint16_t method_id, std::string_view args) {
  switch (method_id) {
    case protocol::QueueDeclare::method_id:
      return on_queue_declare(channel, args);
    case protocol::QueueBind::method_id:
      return on_bind(channel, args);
    case protocol::QueueUnbind::method_id:
      return on_unbind(channel, args);
    case protocol::QueuePurge::method_id:
      return on_purge(channel, args);
    case protocol::QueueDelete::method_id:
      return on_queue_delete(channel, args);
    default:
      return refuse_unknown_method(channel);
  }
}

}  // namespace leveret::server
