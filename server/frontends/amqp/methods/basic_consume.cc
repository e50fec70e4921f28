#include "server/frontends/amqp/methods/basic_consume.h"

#include <optional>
#include <string>
#include <utility>

#include "config/model/arguments.h"
#include "config/model/refusals.h"
#include "server/core/clients/direct_reply.h"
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
  Session& session = channel.session();
  const std::string tag(consume.consumer_tag);
  if (!tag.empty() &&
      (channel.find_consumer(tag) != nullptr || channel.reply_consumer_tag() == tag)) {
    channel.fail(make_error(ReplyCode::kNotAllowed, "attempt to reuse consumer tag '" + tag + "'"));
    return false;
  }
  const std::uint32_t limit = session.settings().limits.consumers_per_channel;
  if (limit != 0 && channel.consumer_count() >= limit) {
    channel.fail(make_error(ReplyCode::kNotAllowed, "reached maximum (" + std::to_string(limit) +
                                                        ") of consumers per channel"));
    return false;
  }
  return true;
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
  // Only the queue knows its type, and refuses what does not go with that.
  config::ConsumerArguments arguments;
  if (auto error = config::parse_consumer_arguments({session.client().vhost_name(), *name},
                                                    consume.arguments, &arguments,
                                                    config::QueueType::kStream)) {
    return channel.fail(std::move(*error));
  }
  if (session.move_towards(queue->id().loop, true)) return;
  std::string tag =
      consume.consumer_tag.empty() ? channel.new_consumer_tag() : std::string(consume.consumer_tag);
  const queue::ConsumerSpec terms{.no_ack = consume.no_ack,
                                  .exclusive = consume.exclusive,
                                  .prefetch = channel.prefetch(),
                                  .priority = arguments.priority,
                                  .frame_max = session.frame_max()};
  ChannelConsumer& consumer = channel.add_consumer(std::move(tag), queue->id(), terms);
  consumer.queue_name = *name;
  consumer.arguments = consume.arguments.bytes();
  consumer.own_ack_timeout_ms = arguments.timeout_ms;
  session.client().consume(
      *queue, consumer, &consumer, channel.global_prefetch(),
      [&channel, &consumer, nowait = consume.nowait](const QueueHost::ConsumeResult& result) {
        if (result.error) {
          channel.remove_consumer(consumer.key);
          return channel.fail(*result.error);
        }
        if (!nowait) channel.reply(protocol::BasicConsumeOk{.consumer_tag = consumer.tag});
        channel.consumer_started(consumer.key, result.id, consumer.queue_name,
                                 result.ack_timeout_ms);
      });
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
  ChannelConsumer* consumer = channel.find_consumer(tag);
  if (consumer == nullptr) return reply();
  channel.session().client().cancel(*consumer, [&channel, key = consumer->key, reply] {
    channel.remove_consumer(key);
    reply();
  });
}

}  // namespace leveret::server
