#include "server/core/clients/client_context.h"

#include "config/model/refusals.h"
#include "server/core/auth/login_policy.h"
#include "server/core/clients/names.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/core/clients/publish/loop_gathers.h"
#include "server/core/clients/questions.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queue_pause.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/control/routes/rule_format.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

using protocol::make_error;
using protocol::ReplyCode;

namespace {

// See ObjectAccount.
std::uint64_t connection_extra_bytes(const Connection& connection) {
  constexpr std::uint64_t kTlsBytes = 16'000;
  ConnectionState state;
  connection.describe_handshake(&state);
  return state.client_properties.size() + (connection.peer().tls == nullptr ? 0 : kTlsBytes);
}

}  // namespace

TracedClient ClientContext::traced_as(std::uint16_t channel) const {
  return {connection_.name(), user(), channel};
}

const std::shared_ptr<std::atomic<std::uint32_t>>& ClientContext::congestion() {
  if (!congestion_) congestion_ = std::make_shared<std::atomic<std::uint32_t>>(0);
  return congestion_;
}

bool ClientContext::may_use_discarded() const {
  return identity_.has_tag("administrator") && connection_.kind() != ConnectionKind::kShovel;
}

AccessCheck ClientContext::access_to_empty(std::string_view queue) const {
  return may_use_discarded() ? AccessCheck(*rights_, user(), vhost_->name, queue) : access();
}

bool ClientContext::is_at_channel_limit() const {
  return channels_max_ >= 0 && user_channels_ &&
         user_channels_->load(std::memory_order_relaxed) >= channels_max_;
}

void ClientContext::count_channels(std::int64_t change) {
  if (user_channels_) user_channels_->fetch_add(change, std::memory_order_relaxed);
}

void ClientContext::set_identity(const Identity& identity) {
  identity_ = identity;
  may_impersonate_ = identity_.has_tag("impersonator");
}

void ClientContext::open_vhost(const std::string& vhost, std::string client_name,
                               Callback<ErrorResult> then, std::string sole_id) {
  Loop& loop = connection_.loop();
  const auto view = routes_of(loop).find(vhost);
  if (view == nullptr)
    return then(make_error(ReplyCode::kNotAllowed, "vhost " + vhost + " not found"));
  // When this runs again after PermissionUnknown, the rights hold the auth service's answer.
  if (!rights_) connection_.access_monitor().load_rights(vhost);
  if (!may_enter(rights_.get(), connection_.peer())) {
    const std::string grants =
        describe_grants(loop.part<Users>(), identity_, "read:" + percent_encode(vhost) + "/*");
    if (!grants.empty())
      log_of(LogArea::kAuth).warn("user '{}' may not open vhost '{}'{}", user(), vhost, grants);
    return then(make_error(ReplyCode::kNotAllowed,
                           "access to vhost '" + vhost + "' refused for user '" + user() + "'"));
  }
  vhost_ = view;
  client_name_ = std::move(client_name);
  const ConnectionInfo info{.id = connection_.id(),
                            .loop = loop.index(),
                            .name = connection_.name(),
                            .user = user(),
                            .vhost = vhost,
                            .client_name = client_name_,
                            .inner = connection_.kind() != ConnectionKind::kClient,
                            .listed = connection_.kind() != ConnectionKind::kRequest,
                            .sole_id = std::move(sole_id),
                            .extra_bytes = connection_extra_bytes(connection_)};
  using Answer = ConnectionLimits::Answer;
  const auto answered = [this, then = std::move(then)](const Answer& answer) {
    if (answer.error) return then(answer.error);
    user_channels_ = answer.user_channels;
    objects_.open(answer.account);
    connection_.mark_open();
    then(std::nullopt);
  };
  auto& shared = loop.loops().control().part<Control>();
  if (const auto answer = info.inner ? std::nullopt : shared.connection_limits.try_admit(info)) {
    shared.loop.post_without_waking([&shared, info](Loop&) { shared.connections.add(info); });
    // The caller is in the middle of a request.
    return connection_.pause_for(0, std::bind_front(answered, *answer));
  }
  const auto question = [info](Control& control, const Reply<Answer>& reply) {
    reply(control.loop, control.connections.open(info));
  };
  ask_control<Answer>(connection_, question, [this, question, answered](const Answer& answer) {
    if (!answer.error) return answered(answer);
    // A client can see its connection end before the control loop does, because a loop sends its
    // mail last. So a refusal is final only after that mail has arrived.
    const auto await_closes = [](Control& control, const Reply<Done>& reply) {
      round_trip_to_all(control.loop, [reply](Loop& back) { reply(back, {}); });
    };
    ask_control<Done>(connection_, await_closes, [this, question, answered](Done) {
      ask_control<Answer>(connection_, question, answered);
    });
  });
}

bool ClientContext::find_vhost(const std::string& vhost) {
  auto view = routes_of(connection_.loop()).find(vhost);
  if (view == nullptr) return false;
  vhost_ = std::move(view);
  return true;
}

void ClientContext::check_rule_format(const Callback<bool>& then) {
  const auto question = [](Control& control, const Reply<bool>& reply) {
    reply(control.loop, allow_rule_format(control));
  };
  ask_control<bool>(connection_, question, then);
}

void ClientContext::declare_exchange(ExchangeDeclaration wanted, Callback<ErrorResult> then) {
  wanted.vhost = vhost_name();
  wanted.name = strip_line_ends(wanted.name);
  if (!wanted.passive && !exchange::parse_exchange_type(wanted.type)) {
    const bool mild = connection_.settings().compatibility.unknown_exchange_type_closes_channel;
    return then(make_error(mild ? ReplyCode::kPreconditionFailed : ReplyCode::kCommandInvalid,
                           "unknown exchange type '" + wanted.type + "'"));
  }
  if (wanted.name.empty()) return then(config::default_exchange_error());
  if (!wanted.passive) {
    if (auto refusal = access().configure_exchange(wanted.name)) return then(refusal);
    wanted.refusal_if_new = access().create_exchange(&wanted);
  }
  ask_control<ErrorResult>(
      connection_,
      [wanted](Control& control, const Reply<ErrorResult>& reply) {
        server::declare_exchange(control, wanted, reply);
      },
      std::move(then));
}

void ClientContext::delete_exchange(std::string_view name, bool if_unused,
                                    Callback<ErrorResult> then) {
  const std::string stripped = strip_line_ends(name);
  if (stripped.empty()) return then(config::default_exchange_error());
  if (auto refusal = access().configure_exchange(stripped)) return then(refusal);
  ask_control<ErrorResult>(
      connection_,
      [vhost = vhost_name(), stripped, if_unused](Control& control,
                                                  const Reply<ErrorResult>& reply) {
        server::delete_exchange(control, vhost, stripped, if_unused, reply);
      },
      std::move(then));
}

void ClientContext::change_binding(exchange::Binding binding, bool add, Callback<ErrorResult> then,
                                   bool by_management) {
  binding.source = strip_line_ends(binding.source);
  binding.destination = strip_line_ends(binding.destination);
  binding.arguments = exchange::sort_arguments(binding.arguments);
  if (auto refusal = access().bind(binding)) return then(refusal);
  BindingChange change;
  change.vhost = vhost_name();
  change.connection = connection_.id();
  change.add = add;
  change.by_management = by_management;
  // Only the control loop knows the type of the source.
  change.refusal_if_topic = access().bind_topic(binding.source, binding.routing_key);
  change.binding = std::move(binding);
  ask_control<ErrorResult>(
      connection_,
      [change](Control& control, const Reply<ErrorResult>& reply) {
        server::change_binding(control, change, reply);
      },
      std::move(then));
}

void ClientContext::declare_queue(QueueDeclaration wanted, bool with_counts,
                                  Callback<DeclaredQueue> then) {
  wanted.vhost = vhost_name();
  wanted.connection = connection_.id();
  wanted.loop = connection_.loop().index();
  wanted.name = strip_line_ends(wanted.name);
  wanted.durable = wanted.durable && !wanted.exclusive;
  may_own_queues_ |= wanted.exclusive;
  if (wanted.name.starts_with(kReplyTo)) return declare_reply_address(wanted.name, std::move(then));
  if (!wanted.passive) {
    if (wanted.name.starts_with("amq."))
      return then({config::reserved_name_error("queue", wanted.name)});
    if (wanted.name.empty()) {
      if (drawn_queue_name_.empty()) drawn_queue_name_ = random_name("amq.gen-");
      wanted.name = shovel_queue_ ? *shovel_queue_ : drawn_queue_name_;
      wanted.server_named = true;
    }
    const ErrorResult refusal = access().configure_queue(wanted.name);
    if (!refusal)
      wanted.refusal_if_new =
          access().create_queue(wanted, connection_.settings().mqtt.guarded_exchange());
    drawn_queue_name_.clear();
    if (refusal) return then({refusal});
  }
  ask_control<QueueDeclared>(
      connection_,
      [wanted](Control& control, const Reply<QueueDeclared>& reply) {
        server::declare_queue(control, wanted, reply);
      },
      [this, name = wanted.name, with_counts, then = std::move(then)](const QueueDeclared& result) {
        if (result.error || !with_counts) return then({result.error, name});
        count_messages(name, result, then);
      });
}

void ClientContext::count_messages(const std::string& name, const QueueDeclared& declared,
                                   Callback<DeclaredQueue> then) {
  ask_queue<queue::QueueCounts>(
      connection_, declared.id,
      [](QueueHost* host, const auto& reply) {
        if (host == nullptr) return reply({});
        host->touch();
        reply(host->counts());
      },
      [name, description = declared.description,
       then = std::move(then)](const queue::QueueCounts& counts) {
        then({std::nullopt, name, counts.ready, counts.consumers, description});
      });
}

// Clients declare a direct reply-to address to see whether its requester is still there. They
// declare kReplyTo itself to see whether the broker supports such addresses.
void ClientContext::declare_reply_address(const std::string& name, Callback<DeclaredQueue> then) {
  const auto answer = [name, vhost = vhost_name(), then = std::move(then)](bool exists) {
    if (!exists) return then({config::no_queue_error(name, vhost)});
    then({std::nullopt, name, /*ready=*/0, /*consumers=*/1});
  };
  if (name == kReplyTo) return answer(true);
  if (const auto gather = parse_gather_address(name)) {
    if (gather->loop >= connection_.loop().loops().count()) return answer(false);
    const auto is_open = [token = gather->token, vhost = vhost_name()](Loop& home,
                                                                       const auto& reply) {
      reply(home, gathers_of(home).is_open(token, vhost));
    };
    return connection_.ask<bool>(gather->loop, is_open, answer);
  }
  const auto address = parse_direct_reply_name(name);
  if (!address || address->loop >= connection_.loop().loops().count()) return answer(false);
  connection_.ask<bool>(
      address->loop,
      [name, to = *address](Loop& home, const auto& reply) {
        const Connection* requester = connections_of(home).find(to.connection);
        reply(home, requester != nullptr && requester->has_reply_address(to, name));
      },
      answer);
}

void ClientContext::ask_if_auto_delete(const std::string& queue, Callback<bool> then) {
  const auto look = [name = vhost_name(), queue](Control& control, const Reply<bool>& reply) {
    Vhost* vhost = control.vhosts.find(name);
    const QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(queue);
    reply(control.loop, record != nullptr && record->auto_delete);
  };
  ask_control<bool>(connection_, look, std::move(then));
}

void ClientContext::delete_queue(DeleteQueue wanted, Callback<QueueDeleted> then) {
  wanted.vhost = vhost_name();
  wanted.connection = connection_.id();
  wanted.name = strip_line_ends(wanted.name);
  if (auto refusal = access_to_empty(wanted.name).configure_queue(wanted.name))
    return then({refusal});
  wanted.by_administrator = may_use_discarded();
  ask_control<QueueDeleted>(
      connection_,
      [wanted](Control& control, const Reply<QueueDeleted>& reply) {
        server::delete_queue(control, wanted, reply);
      },
      std::move(then));
}

void ClientContext::pause_queue(std::string_view name, bool paused, Callback<ErrorResult> then) {
  const QueuePause wanted{vhost_name(), strip_line_ends(name), paused};
  if (auto refusal = access().configure_queue(wanted.name)) return then(refusal);
  ask_control<ErrorResult>(
      connection_,
      [wanted](Control& control, const Reply<ErrorResult>& reply) {
        server::pause_queue(control, wanted, reply);
      },
      std::move(then));
}

void ClientContext::purge_queue(std::string_view name, bool keep, Callback<Purged> then) {
  ErrorResult error;
  const auto queue = find_readable_queue(name, &error, /*to_purge=*/true);
  if (!queue) return then({error});
  ask_queue<Purged>(
      connection_, queue->id(),
      [no_queue = config::no_queue_error(queue->name(), vhost_name()), id = connection_.id(),
       by = user(), keep](QueueHost* host, const auto& reply) {
        if (host == nullptr) return reply({no_queue});
        if (auto refusal = host->check_taker(id, "queue.purge")) return reply({std::move(refusal)});
        host->purge([reply](std::uint64_t count) { reply({std::nullopt, count}); }, by, keep);
      },
      std::move(then));
}

std::optional<ReadableQueue> ClientContext::find_readable_queue(std::string_view name,
                                                                ErrorResult* error,
                                                                bool to_purge) const {
  std::string stripped = strip_line_ends(name);
  *error = (to_purge ? access_to_empty(stripped) : access()).read_queue(stripped);
  if (!*error && client_id_.empty())
    *error = access().read_subscription(stripped, connection_.settings().mqtt.guarded_exchange());
  if (*error) return std::nullopt;
  if (const auto id = vhost_->routes->find_queue(stripped))
    return ReadableQueue(*id, std::move(stripped), rights_->version());
  if (const auto& id = vhost_->routes->tables().discarded_queue;
      id && stripped == kDiscardedQueue) {
    // No rights have the version 0, so a new consumer is reviewed once more when it has started.
    if (may_use_discarded()) return ReadableQueue(*id, std::move(stripped), 0);
    *error = discarded_queue_error(vhost_name());
    return std::nullopt;
  }
  *error = config::no_queue_error(stripped, vhost_name());
  return std::nullopt;
}

void ClientContext::list_bindings(const ReadableQueue& queue,
                                  Callback<std::vector<exchange::Binding>> then) {
  using Found = std::vector<exchange::Binding>;
  const auto search = [name = vhost_name(), queue](Control& control, const Reply<Found>& reply) {
    const Vhost* vhost = control.vhosts.find(name);
    reply(control.loop, vhost == nullptr
                            ? Found()
                            : vhost->routes.bindings_to(queue.name(), /*to_exchange=*/false));
  };
  ask_control<Found>(connection_, search, std::move(then));
}

void ClientContext::find_bindings(const exchange::Binding& like, Callback<FoundBindings> then) {
  if (auto refusal = access().bind(like)) return then({refusal});
  const auto search = [name = vhost_name(), like](Control& control,
                                                  const Reply<FoundBindings>& reply) {
    FoundBindings found;
    if (const Vhost* vhost = control.vhosts.find(name))
      found.bindings = vhost->routes.bindings_like(like);
    reply(control.loop, std::move(found));
  };
  ask_control<FoundBindings>(connection_, search, std::move(then));
}

protocol::AmqpError header_too_large_error(const queue::Message& message, std::uint32_t frame_max) {
  return make_error(ReplyCode::kContentTooLarge,
                    "message from exchange '" + std::string(message.exchange()) +
                        "', routing key '" + std::string(message.routing_key()) +
                        "': its headers take more than frame_max, " + std::to_string(frame_max) +
                        " bytes on this connection");
}

}  // namespace leveret::server
