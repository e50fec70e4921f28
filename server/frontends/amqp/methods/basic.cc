#include <optional>
#include <string>

#include "server/frontends/amqp/message_frames.h"
#include "server/frontends/amqp/methods/basic_consume.h"
#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"

namespace leveret::server {
namespace {

using protocol::make_error;
using protocol::ReplyCode;

void on_publish(Channel& channel, std::string_view args) {
  protocol::BasicPublish publish;
  if (!channel.decode(args, &publish)) return;
  if (publish.immediate) {
    return channel.fail(make_error(ReplyCode::kNotImplemented, "immediate=true"));
  }
  channel.publisher().begin_publish(publish.exchange, publish.routing_key, publish.mandatory);
}

void on_qos(Channel& channel, std::string_view args) {
  protocol::BasicQos qos;
  if (!channel.decode(args, &qos)) return;
  if (qos.prefetch_size != 0) {
    return channel.fail(make_error(ReplyCode::kNotImplemented,
                                   "prefetch_size!=0 (" + std::to_string(qos.prefetch_size) + ")"));
  }
  // As in RabbitMQ, the answer precedes the deliveries that a higher limit allows.
  channel.reply(protocol::BasicQosOk{});
  if (qos.global) {
    channel.set_global_prefetch(qos.prefetch_count);
  } else {
    channel.set_prefetch(qos.prefetch_count);
    // As in RabbitMQ, it takes the place of one for the whole channel.
    channel.set_global_prefetch(0);
  }
}

void reply_got(Channel& channel, const QueueId& queue, bool no_ack, const GetResult& result) {
  if (result.error) return channel.fail(*result.error);
  if (!result.got) return channel.reply(protocol::BasicGetEmpty{});
  const queue::Got& got = *result.got;
  channel.reply(protocol::BasicGetOk{.delivery_tag = result.delivery_tag,
                                     .redelivered = got.redelivered,
                                     .exchange = got.message->exchange(),
                                     .routing_key = got.message->routing_key(),
                                     .message_count = static_cast<std::uint32_t>(got.ready_left)});
  Session& session = channel.session();
  write_content_frames(session.output(), session.frame_max(), channel.id(), got.message);
  if (no_ack) session.unsent().add(auto_acked(queue, got));
  if (got.appended) session.note_reliance();
  session.note_output();
}

void on_get(Channel& channel, std::string_view args) {
  protocol::BasicGet get;
  if (!channel.decode(args, &get)) return;
  const auto name = channel.resolve_queue_name(get.queue);
  if (!name) return;
  Session& session = channel.session();
  ErrorResult error;
  const auto queue = session.client().find_readable_queue(*name, &error);
  if (!queue) return channel.fail(std::move(*error));
  if (session.move_towards(queue->id().loop, true)) return;
  channel.consumers().get(*queue, {get.no_ack, session.frame_max(), channel.unacked_gets()},
                          [&channel, id = queue->id(), no_ack = get.no_ack](
                              const GetResult& result) { reply_got(channel, id, no_ack, result); });
}

void on_recover(Channel& channel, bool requeue, bool async) {
  if (!requeue) {
    return channel.fail(make_error(ReplyCode::kNotImplemented, "requeue=false"));
  }
  channel.recover();
  if (!async) channel.reply(protocol::BasicRecoverOk{});
}

template <typename Method>
std::optional<Method> decoded(Channel& channel, std::string_view args) {
  Method method;
  if (!channel.decode(args, &method)) return std::nullopt;
  return method;
}

}  // namespace

void on_basic_method(Channel& channel, std::uint16_t method_id, std::string_view args) {
  switch (method_id) {
    case protocol::BasicPublish::method_id:
      return on_publish(channel, args);
    case protocol::BasicAck::method_id:
      if (const auto ack = decoded<protocol::BasicAck>(channel, args)) {
        channel.settle(SettleKind::kAck, ack->delivery_tag, ack->multiple);
      }
      return;
    case protocol::BasicNack::method_id:
      if (const auto nack = decoded<protocol::BasicNack>(channel, args)) {
        channel.settle(nack->requeue ? SettleKind::kRequeue : SettleKind::kReject,
                       nack->delivery_tag, nack->multiple);
      }
      return;
    case protocol::BasicReject::method_id:
      if (const auto reject = decoded<protocol::BasicReject>(channel, args)) {
        channel.settle(reject->requeue ? SettleKind::kRequeueFailed : SettleKind::kReject,
                       reject->delivery_tag, false);
      }
      return;
    case protocol::BasicGet::method_id:
      return on_get(channel, args);
    case protocol::BasicConsume::method_id:
      return on_basic_consume(channel, args);
    case protocol::BasicCancel::method_id:
      return on_basic_cancel(channel, args);
    case protocol::BasicQos::method_id:
      return on_qos(channel, args);
    case protocol::BasicRecover::method_id:
      if (const auto recover = decoded<protocol::BasicRecover>(channel, args)) {
        on_recover(channel, recover->requeue, false);
      }
      return;
    case protocol::BasicRecoverAsync::method_id:
      if (const auto recover = decoded<protocol::BasicRecoverAsync>(channel, args)) {
        on_recover(channel, recover->requeue, true);
      }
      return;
    case protocol::BasicCancelOk::method_id:
      // RabbitMQ's answerless cancel notices may be answered all the same.
      return;
    default:
      return refuse_unknown_method(channel);
  }
}

}  // namespace leveret::server
