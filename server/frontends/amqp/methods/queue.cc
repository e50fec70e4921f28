#include <optional>
#include <string>
#include <utility>

#include "config/model/arguments.h"
#include "config/model/refusals.h"
#include "server/core/control/bindings.h"
#include "server/core/control/queue_deletion.h"
#include "server/core/control/queues.h"
#include "server/frontends/amqp/direct_reply.h"
#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"
#include "server/frontends/amqp/names.h"
#include "server/frontends/amqp/questions.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {
namespace {

using config::Access;
using protocol::AmqpError;

// declare-ok with the queue's counts, which its home loop knows.
void reply_declared(Channel& channel, const std::string& name, const QueueId& id, bool nowait) {
  channel.set_last_queue(name);
  if (nowait) return;
  ask_queue<queue::QueueCounts>(
      channel.session(), id,
      [](QueueHost* host, const auto& reply) {
        if (host == nullptr) return reply({});
        host->touch();
        reply(host->counts());
      },
      [&channel, name](const queue::QueueCounts& counts) {
        channel.reply(protocol::QueueDeclareOk{
            .queue = name,
            .message_count = static_cast<std::uint32_t>(counts.ready),
            .consumer_count = static_cast<std::uint32_t>(counts.consumers)});
      });
}

// The name of a requester's direct reply-to address may be declared to see whether it is alive, and
// kReplyTo itself to see whether the broker knows such addresses.
void declare_reply_name(Channel& channel, const std::string& name, bool nowait) {
  const auto exists = [&channel, name, nowait] {
    if (nowait) return;
    channel.reply(protocol::QueueDeclareOk{.queue = name, .message_count = 0, .consumer_count = 1});
  };
  if (name == kReplyTo) return exists();
  const auto no_queue = [&channel, name] {
    channel.fail(config::no_queue_error(name, channel.session().vhost_name()));
  };
  const auto address = parse_direct_reply_name(name);
  Session& session = channel.session();
  if (!address || address->loop >= session.loop().loops().count()) return no_queue();
  session.ask<bool>(
      address->loop,
      [name, to = *address](Loop& home, const auto& reply) {
        Channel* there = sessions_of(home).find_channel(to);
        reply(home, there != nullptr && there->reply_name() == name);
      },
      [exists, no_queue](bool alive) { alive ? exists() : no_queue(); });
}

// A queue with a dead-letter exchange needs read on itself and write on that exchange, if it is
// new.
ErrorResult refuse_dead_letter(Channel& channel, const std::string& name,
                               protocol::FieldTable arguments) {
  const auto value = arguments.find("x-dead-letter-exchange");
  const auto target = value ? value->string() : std::nullopt;
  if (!target) return std::nullopt;
  if (auto refusal = refuse_access(channel, Access::kRead, "queue", name)) return refusal;
  return refuse_access(channel, Access::kWrite, "exchange", *target);
}

void on_queue_declare(Channel& channel, std::string_view args) {
  protocol::QueueDeclare declare;
  if (!channel.decode(args, &declare)) return;
  Session& session = channel.session();
  QueueDeclaration wanted;
  wanted.vhost = session.vhost_name();
  wanted.connection = session.id();
  wanted.loop = session.loop().index();
  wanted.name = strip_line_ends(declare.queue);
  wanted.passive = declare.passive;
  wanted.durable = declare.durable && !declare.exclusive;
  wanted.exclusive = declare.exclusive;
  wanted.auto_delete = declare.auto_delete;
  wanted.arguments = declare.arguments.bytes();
  if (wanted.name.starts_with(kReplyTo)) {
    return declare_reply_name(channel, wanted.name, declare.nowait);
  }
  if (!declare.passive) {
    if (wanted.name.empty()) {
      if (channel.drawn_queue_name().empty()) channel.drawn_queue_name() = random_name("amq.gen-");
      wanted.name = channel.drawn_queue_name();
      wanted.server_named = true;
    } else if (wanted.name.starts_with("amq.")) {
      return channel.fail(config::reserved_name_error("queue", wanted.name));
    }
    if (!require_access(channel, Access::kConfigure, "queue", wanted.name)) return;
    wanted.refusal_if_new = refuse_dead_letter(channel, wanted.name, declare.arguments);
    channel.drawn_queue_name().clear();
  }
  ask_control<QueueDeclared>(
      session,
      [wanted](Control& control, const Reply<QueueDeclared>& reply) {
        declare_queue(control, wanted, reply);
      },
      [&channel, name = wanted.name, nowait = declare.nowait](const QueueDeclared& result) {
        if (result.error) return channel.fail(*result.error);
        reply_declared(channel, name, result.id, nowait);
      });
}

void on_bind(Channel& channel, std::string_view args, bool add) {
  BindingChange change;
  bool nowait = false;
  protocol::QueueBind bind;
  if (add) {
    if (!channel.decode(args, &bind)) return;
    nowait = bind.nowait;
  } else {
    protocol::QueueUnbind unbind;
    if (!channel.decode(args, &unbind)) return;
    bind.queue = unbind.queue;
    bind.exchange = unbind.exchange;
    bind.routing_key = unbind.routing_key;
    bind.arguments = unbind.arguments;
  }
  const auto name = channel.resolve_queue_name(bind.queue);
  if (!name) return;
  change.vhost = channel.session().vhost_name();
  change.connection = channel.session().id();
  change.add = add;
  change.binding.source = strip_line_ends(bind.exchange);
  change.binding.destination = *name;
  // Both empty: the queue's name is the key, too.
  change.binding.routing_key =
      bind.queue.empty() && bind.routing_key.empty() ? *name : std::string(bind.routing_key);
  change.binding.arguments = exchange::sort_arguments(bind.arguments.bytes());
  if (!check_binding_access(channel, &change)) return;
  ask_control<ErrorResult>(
      channel.session(),
      [change](Control& control, const Reply<ErrorResult>& reply) {
        change_binding(control, change, reply);
      },
      [&channel, add, nowait](const ErrorResult& error) {
        if (error) return channel.fail(*error);
        if (nowait) return;
        add ? channel.reply(protocol::QueueBindOk{}) : channel.reply(protocol::QueueUnbindOk{});
      });
}

struct Purged {
  ErrorResult error;
  std::uint64_t count = 0;
};

void on_purge(Channel& channel, std::string_view args) {
  protocol::QueuePurge purge;
  if (!channel.decode(args, &purge)) return;
  const auto name = channel.resolve_queue_name(purge.queue);
  if (!name || !require_access(channel, Access::kRead, "queue", *name)) return;
  Session& session = channel.session();
  const AmqpError no_queue = config::no_queue_error(*name, session.vhost_name());
  const auto id = session.vhost()->routes->find_queue(*name);
  if (!id) return channel.fail(no_queue);
  ask_queue<Purged>(
      session, *id,
      [no_queue, connection = session.id()](QueueHost* host, const auto& reply) {
        if (host == nullptr) return reply({no_queue, 0});
        if (auto error = host->check_taker(connection, "queue.purge"))
          return reply({std::move(error), 0});
        host->purge([reply](std::uint64_t count) { reply({std::nullopt, count}); });
      },
      [&channel, nowait = purge.nowait](const Purged& result) {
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
  if (!name || !require_access(channel, Access::kConfigure, "queue", *name)) return;
  DeleteQueue wanted;
  wanted.vhost = channel.session().vhost_name();
  wanted.name = *name;
  wanted.connection = channel.session().id();
  wanted.if_unused = request.if_unused;
  wanted.if_empty = request.if_empty;
  // The queue's consumers on this connection hear of their end after the answer.
  channel.session().hold_cancel_notices(true);
  ask_control<QueueDeleted>(
      channel.session(),
      [wanted](Control& control, const Reply<QueueDeleted>& reply) {
        delete_queue(control, wanted, reply);
      },
      [&channel, nowait = request.nowait](const QueueDeleted& result) {
        Session& session = channel.session();
        if (result.error) {
          channel.fail(*result.error);
        } else if (!nowait) {
          channel.reply(
              protocol::QueueDeleteOk{.message_count = static_cast<std::uint32_t>(result.ready)});
        }
        session.hold_cancel_notices(false);
      });
}

}  // namespace

void on_queue_method(Channel& channel, std::uint16_t method_id, std::string_view args) {
  switch (method_id) {
    case protocol::QueueDeclare::method_id:
      return on_queue_declare(channel, args);
    case protocol::QueueBind::method_id:
      return on_bind(channel, args, true);
    case protocol::QueueUnbind::method_id:
      return on_bind(channel, args, false);
    case protocol::QueuePurge::method_id:
      return on_purge(channel, args);
    case protocol::QueueDelete::method_id:
      return on_queue_delete(channel, args);
    default:
      return refuse_unknown_method(channel);
  }
}

}  // namespace leveret::server
