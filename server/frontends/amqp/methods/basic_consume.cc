#include "server/frontends/amqp/methods/basic_consume.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "config/model/refusals.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"

namespace leveret::server {
namespace {

using protocol::make_error;
using protocol::ReplyCode;

void consume_replies(Channel& channel, const protocol::BasicConsume& consume) {
  if (!consume.no_ack) {
    return channel.fail(config::precondition_error("reply consumer cannot acknowledge"));
  }
  if (channel.has_reply_consumer()) {
    return channel.fail(config::precondition_error("reply consumer already set"));
  }
  std::string tag =
      consume.consumer_tag.empty() ? channel.new_consumer_tag() : std::string(consume.consumer_tag);
  channel.set_reply_consumer(std::move(tag));
  if (!consume.nowait) {
    channel.reply(protocol::BasicConsumeOk{.consumer_tag = channel.reply_consumer_tag()});
  }
}

// False: an error was sent.
bool check_consume(Channel& channel, const protocol::BasicConsume& consume) {
  const std::string tag(consume.consumer_tag);
  if (!tag.empty() &&
      (channel.consumers().find(tag) != nullptr || channel.reply_consumer_tag() == tag)) {
    channel.fail(make_error(ReplyCode::kNotAllowed, "attempt to reuse consumer tag '" + tag + "'"));
    return false;
  }
  const ErrorResult error = channel.consumers().check_room();
  if (error) channel.fail(*error);
  return !error;
}

}  // namespace

void on_basic_consume(Channel& channel, std::string_view args) {
  protocol::BasicConsume consume;
  if (!channel.decode(args, &consume)) return;
  if (!check_consume(channel, consume)) return;
  if (consume.queue == kReplyTo) return consume_replies(channel, consume);
  const auto name = channel.resolve_queue_name(consume.queue);
  if (!name) return;
  Session& session = channel.session();
  ErrorResult refusal;
  const auto queue = session.client().find_readable_queue(*name, &refusal);
  if (!queue) return channel.fail(std::move(*refusal));
  if (session.move_towards(queue->id().loop, true)) return;
  auto consumer = std::make_unique<ChannelConsumer>();
  consumer->channel = &channel;
  consumer->tag =
      consume.consumer_tag.empty() ? channel.new_consumer_tag() : std::string(consume.consumer_tag);
  consumer->terms = {.no_ack = consume.no_ack,
                     .exclusive = consume.exclusive,
                     .prefetch = channel.prefetch(),
                     .frame_max = session.frame_max()};
  consumer->arguments = consume.arguments.bytes();
  const auto started = [&channel, added = consumer.get(),
                        nowait = consume.nowait](const ErrorResult& error) {
    if (error) return channel.fail(*error);
    if (!nowait) channel.reply(protocol::BasicConsumeOk{.consumer_tag = added->tag});
    channel.consumer_started(*added);
  };
  channel.consumers().start(*queue, std::move(consumer), started, channel.global_prefetch());
}

void on_basic_cancel(Channel& channel, std::string_view args) {
  protocol::BasicCancel cancel;
  if (!channel.decode(args, &cancel)) return;
  const std::string tag(cancel.consumer_tag);
  const bool nowait = cancel.nowait;
  const auto reply = [&channel, tag, nowait] {
    if (!nowait) channel.reply(protocol::BasicCancelOk{.consumer_tag = tag});
  };
  if (channel.has_reply_consumer() && channel.reply_consumer_tag() == tag) {
    channel.clear_reply_consumer();
    return reply();
  }
  const ClientConsumer* consumer = channel.consumers().find(tag);
  if (consumer == nullptr) return reply();
  channel.consumers().cancel(*consumer, reply);
}

}  // namespace leveret::server
