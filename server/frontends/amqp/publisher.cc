#include "server/frontends/amqp/publisher.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/model/refusals.h"
#include "exchange/delayed.h"
#include "exchange/extra_keys.h"
#include "protocol/methods.h"
#include "protocol/properties.h"
#include "queue/expiration.h"
#include "queue/message_headers.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/loop_routes.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/direct_reply.h"
#include "server/frontends/amqp/message_frames.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/loop/ask.h"

// basic.publish from its content header to its queues.
namespace leveret::server {

using protocol::AmqpError;
using protocol::BasicProperties;
using protocol::FieldTable;

void Publisher::begin_publish(std::string_view exchange, std::string_view routing_key,
                              bool mandatory) {
  session_.loop().assert_home();
  incoming_.exchange.assign(exchange);
  incoming_.routing_key.assign(routing_key);
  incoming_.mandatory = mandatory;
  if (!session_.fixed_queue().empty()) [[unlikely]] {
    incoming_.kept_exchange.swap(incoming_.exchange);
    incoming_.kept_routing_key.swap(incoming_.routing_key);
    incoming_.exchange.clear();
    incoming_.routing_key = session_.fixed_queue();
  }
}

// The short way, for a publish that came in one piece and is like the one before it.
bool Publisher::on_whole_publish(const protocol::WholePublish& publish) {
  session_.loop().assert_home();
  if (mode_ == Mode::kTransaction ||
      !memo_.matches(publish.args, publish.properties, route_versions()) ||
      publish.body.size() > session_.settings().limits.max_message_size) {
    return false;
  }
  session_.note_publish(publish.body.size());
  ++counts_[Count::kPublish];
  counts_[Count::kRouted] += memo_.queues().size();
  const Loop& loop = session_.loop();
  const QueueId& first = memo_.queues().front();
  QueueHost* only = memo_.queues().size() == 1 && first.loop == loop.index()
                        ? queues_of(loop).find(first)
                        : nullptr;
  if (only != nullptr && only->relay(publish)) {
    if (mode_ == Mode::kConfirm) settle_publish(confirms_.add(1), true);
    return true;
  }
  queue::Message::Parts parts = memo_.parts();
  parts.body_size = publish.body.size();
  hand_out(
      queue::Message::from_frames({publish.names(), publish.content, publish.header_size}, parts),
      memo_.queues());
  return true;
}

void Publisher::on_content_header(const protocol::ContentHeader& header, bool complete) {
  session_.loop().assert_home();
  const std::uint64_t size_max = session_.settings().limits.max_message_size;
  if (header.body_size > size_max) {
    return refuse_publish(config::precondition_error(
                              "message size " + std::to_string(header.body_size) +
                              " is larger than configured max size " + std::to_string(size_max)),
                          complete);
  }
  if (auto error = authorize_publish()) return refuse_publish(std::move(*error), complete);
  incoming_.extra_keys.clear();
  incoming_.histories.clear();
  incoming_.headers.clear();
  incoming_.properties.clear();
  incoming_.repeatable = true;
  incoming_.require_all = incoming_.to_control_queue = incoming_.delayed = false;
  incoming_.too_costly = incoming_.duplicate = false;
  incoming_.rule_work = 0;
  queue::Message::Parts parts{incoming_.exchange, incoming_.routing_key, header.properties,
                              header.body_size};
  // Two zero bytes: no property at all, the usual case of a light publisher.
  if (header.properties != std::string_view("\0\0", 2)) {
    if (auto error = read_properties(header.properties, &parts)) {
      return refuse_publish(std::move(*error), complete);
    }
  }
  if (!session_.fixed_queue().empty()) [[unlikely]] {
    parts.exchange = incoming_.kept_exchange;
    parts.routing_key = incoming_.kept_routing_key;
    // The queues that a CC header names got their copies when the message was first published.
    incoming_.extra_keys.clear();
    incoming_.repeatable = incoming_.require_all = false;
  }
  if (parts.persistent && !journal_of(session_.loop()).commit_point().has_room(header.body_size)) {
    // At once: a full disk may keep the rest from being read.
    return fail_for_disk(header.body_size);
  }
  incoming_.message = queue::Message::create(parts);
  if (complete) finish_publish();
}

void Publisher::on_content_body(std::string_view body, bool complete) {
  session_.loop().assert_home();
  if (incoming_.message) queue::Message::append_body(incoming_.message, body);
  if (!complete) return;
  if (incoming_.refusal) return fail(*std::exchange(incoming_.refusal, std::nullopt));
  if (incoming_.message) finish_publish();
}

void Publisher::fail(AmqpError error) {
  error.class_id = protocol::BasicPublish::class_id;
  error.method_id = protocol::BasicPublish::method_id;
  channel_.fail(std::move(error));
}

void Publisher::fail_for_disk(std::uint64_t body_size) {
  fail(protocol::make_error(
      protocol::ReplyCode::kContentTooLarge,
      "message size " + std::to_string(body_size) + " is larger than what is free on the disk"));
}

// Whether a transient message is stored is only known once it is routed.
bool Publisher::lacks_disk_space(const queue::Message& message,
                                 const std::vector<QueueId>& queues) const {
  return !message.persistent() &&
         !journal_of(session_.loop()).commit_point().has_room(message.body_size()) &&
         (incoming_.delayed || session_.vhost()->routes->tables().any_stores_all(queues));
}

// A client that hears of a refusal earlier may answer in the middle of the content.
void Publisher::refuse_publish(AmqpError error, bool complete) {
  if (complete) return fail(std::move(error));
  incoming_.refusal = std::move(error);
}

RouteVersions Publisher::route_versions() const {
  return {session_.vhost()->routes->version(), session_.access()->version()};
}

std::optional<AmqpError> Publisher::authorize_publish() {
  const exchange::RouteSnapshot& routes = *session_.vhost()->routes;
  const config::Rights* access = session_.access();
  if (route_cache_.find(incoming_.exchange, incoming_.routing_key, route_versions())) {
    return std::nullopt;
  }
  const std::string_view name = incoming_.exchange;
  if (!access->allows_resource(config::Access::kWrite, "exchange", name)) {
    return config::refused_error("exchange", name, session_.vhost_name(), session_.user());
  }
  const auto info = routes.find_exchange(name);
  if (!info) return config::no_exchange_error(name, session_.vhost_name());
  if (info->internal) {
    return protocol::make_error(protocol::ReplyCode::kAccessRefused,
                                "cannot publish to internal exchange '" + std::string(name) +
                                    "' in vhost '" + session_.vhost_name() + "'");
  }
  if (has_topics(info->type)) return authorize_topic(incoming_.routing_key);
  return std::nullopt;
}

std::optional<AmqpError> Publisher::authorize_topic(std::string_view routing_key) {
  const config::Rights* access = session_.access();
  if (!access->has_topic_permissions() ||
      access->allows_topic(config::Access::kWrite, incoming_.exchange, routing_key)) {
    return std::nullopt;
  }
  return config::topic_refused_error(routing_key, incoming_.exchange, session_.vhost_name(),
                                     session_.user());
}

std::optional<AmqpError> Publisher::read_properties(std::string_view raw,
                                                    queue::Message::Parts* parts) {
  BasicProperties properties;
  switch (protocol::parse_properties(raw, &properties)) {
    case protocol::WireError::kNone:
      break;
    case protocol::WireError::kBadTable:
    case protocol::WireError::kTableTooDeep:
      return protocol::make_error(protocol::ReplyCode::kInternalError, "");
    default:
      return protocol::make_error(protocol::ReplyCode::kFrameError,
                                  "cannot decode the content properties");
  }
  // The rules for a user_id may change with the user.
  if (properties.user_id) incoming_.repeatable = false;
  if (properties.user_id && *properties.user_id != session_.user() &&
      !session_.user_may_impersonate()) {
    return config::precondition_error("user_id property set to '" +
                                      std::string(*properties.user_id) +
                                      "' but authenticated user was '" + session_.user() + "'");
  }
  parts->verified_sender =
      properties.user_id && session_.is_own_user() && *properties.user_id == session_.user();
  if (properties.expiration) {
    if (auto error = queue::parse_expiration(*properties.expiration, &parts->expiration_ms))
      return error;
  }
  if (properties.delivery_mode) {
    if (*properties.delivery_mode != 1 && *properties.delivery_mode != 2) {
      return config::precondition_error("invalid message: {delivery_mode_unknown," +
                                        std::to_string(*properties.delivery_mode) + "}");
    }
    parts->persistent = *properties.delivery_mode == 2;
  }
  parts->priority = properties.priority.value_or(0);
  bool rewrite = false;
  std::string headers_without_bcc;
  if (properties.headers && !properties.headers->empty()) {
    if (auto error = read_header_keys(*properties.headers, &headers_without_bcc, &rewrite)) {
      return error;
    }
    if (rewrite) properties.headers = FieldTable(headers_without_bcc);
    incoming_.headers.assign(properties.headers->bytes());
  }
  if (properties.reply_to && *properties.reply_to == kReplyTo) {
    if (channel_.reply_name().empty())
      return config::precondition_error("fast reply consumer does not exist");
    properties.reply_to = channel_.reply_name();
    rewrite = true;
  }
  if (rewrite || !incoming_.extra_keys.empty() || incoming_.require_all) {
    incoming_.repeatable = false;
  }
  if (rewrite) {
    incoming_.properties = protocol::encode_properties(properties);
    parts->properties = incoming_.properties;
  }
  return std::nullopt;
}

std::optional<AmqpError> Publisher::read_header_keys(FieldTable headers, std::string* without_bcc,
                                                     bool* rewrite) {
  if (auto error = exchange::read_extra_keys(headers, exchange::kCc, &incoming_.extra_keys))
    return error;
  if (auto error = exchange::read_extra_keys(headers, exchange::kBcc, &incoming_.extra_keys))
    return error;
  incoming_.require_all = exchange::requires_all(headers);
  const auto info = session_.vhost()->routes->find_exchange(incoming_.exchange);
  const bool delayed = info && info->type == exchange::ExchangeType::kDelayedMessage &&
                       exchange::delay_of(headers) > 0;
  // A message that is held back needs its BCC once more; the header goes when the delay is over.
  if (headers.find(exchange::kBcc) && !delayed) {
    *without_bcc = exchange::without(headers, exchange::kBcc);
    *rewrite = true;
  }
  if (info && has_topics(info->type)) {
    for (const std::string& key : incoming_.extra_keys) {
      if (auto error = authorize_topic(key)) return error;
    }
  }
  return std::nullopt;
}

const std::vector<QueueId>& Publisher::find_route(const queue::Message& message) {
  const VhostView& vhost = *session_.vhost();
  const exchange::RouteSnapshot& routes = *vhost.routes;
  const bool plain = incoming_.extra_keys.empty() && !incoming_.require_all;
  if (plain) {
    const auto* known =
        route_cache_.find(incoming_.exchange, incoming_.routing_key, route_versions());
    if (known != nullptr) return *known;
  }
  Loop& loop = session_.loop();
  std::vector<QueueId>& queues = routes_of(loop).scratch();
  const std::vector<std::string_view> extra(incoming_.extra_keys.begin(),
                                            incoming_.extra_keys.end());
  exchange::RouteRequest request{
      incoming_.exchange,   incoming_.routing_key, extra, FieldTable(incoming_.headers),
      message.properties(), message.body()};
  request.require_all = incoming_.require_all;
  request.mandatory = incoming_.mandatory;
  const exchange::RouteOutcome outcome = routes_of(loop).route(vhost, request, &queues);
  incoming_.too_costly = outcome.status == exchange::RouteStatus::kTooCostly;
  incoming_.rule_work = routes_of(loop).router().rule_work();
  incoming_.to_control_queue = outcome.to_control_queue;
  incoming_.delayed = outcome.delayed;
  incoming_.duplicate = outcome.duplicate;
  if (!routes_of(loop).router().histories().empty())
    incoming_.histories = routes_of(loop).router().histories();
  if (outcome.delayed && (incoming_.mandatory || routes.tables().routers > 0)) {
    probe_after_delay(request, &queues);
  }
  if (plain && outcome.cacheable && outcome.status == exchange::RouteStatus::kOk) {
    route_cache_.put(incoming_.exchange, incoming_.routing_key, route_versions(), queues);
  }
  return queues;
}

void Publisher::probe_after_delay(exchange::RouteRequest request, std::vector<QueueId>* queues) {
  request.ignore_delay = request.probe = true;
  std::vector<QueueId> later;
  LoopRoutes& routes = routes_of(session_.loop());
  const exchange::RouteOutcome outcome = routes.route(*session_.vhost(), request, &later);
  incoming_.too_costly = outcome.status == exchange::RouteStatus::kTooCostly;
  incoming_.rule_work += routes.router().rule_work();
  incoming_.to_control_queue |= outcome.to_control_queue;
  // What would be lost when its delay is over goes back at once.
  if (incoming_.mandatory && later.empty()) queues->clear();
}

void Publisher::refuse_too_costly() {
  if (mode_ == Mode::kConfirm) return settle_publish(confirms_.add(1), false);
  fail(config::precondition_error(
      "the content rules for a message to exchange '" + incoming_.exchange +
      "' exceed the work limit; send a smaller message, or simplify the rule that the broker's log "
      "names"));
}

void Publisher::finish_publish() {
  queue::MessageRef message = std::move(incoming_.message);
  session_.note_publish(message->body_size());
  if (incoming_.exchange.empty() && incoming_.routing_key.starts_with(kReplyTo)) {
    return direct_reply(std::move(message));
  }
  route_publish(std::move(message), /*replied=*/false);
}

void Publisher::route_publish(queue::MessageRef message, bool replied) {
  const std::vector<QueueId>& queues = find_route(*message);
  // A refusal may destroy the channel, and this object with it.
  Session& session = session_;
  const std::uint64_t rule_work = incoming_.rule_work;
  if (incoming_.too_costly) {
    refuse_too_costly();
  } else if (lacks_disk_space(*message, queues)) {
    fail_for_disk(message->body_size());
  } else {
    accept_publish(std::move(message), queues, replied);
  }
  // One read may bring thousands of messages. Rule work counts like fan-out, so that the loop
  // serves other clients between costly ones.
  constexpr std::uint64_t kWorkPerQueueEntry = 128;
  if (rule_work >= kWorkPerQueueEntry) session.note_fan_out(rule_work / kWorkPerQueueEntry);
}

void Publisher::accept_publish(queue::MessageRef message, const std::vector<QueueId>& queues,
                               bool replied) {
  // A router knows the broker's own users alone, and would take a namesake for one.
  if (incoming_.to_control_queue && session_.is_own_user()) {
    message = with_verified_sender(*message, session_.user());
  }
  const bool unroutable = queues.empty() && !replied;
  if (incoming_.exchange != counted_exchange_) {
    pass_on_counts();
    counted_exchange_ = incoming_.exchange;
    memo_.forget();
  }
  ++counts_[Count::kPublish];
  counts_[Count::kRouted] += queues.size();
  if (unroutable) ++counts_[incoming_.mandatory ? Count::kReturned : Count::kDropped];
  const exchange::RouteSnapshotRef& routes = session_.vhost()->routes;
  if (mode_ == Mode::kTransaction) {
    if (!charge_transaction(*message, queues.size())) return;
    tx_publishes_.push_back({std::move(message),
                             queues,
                             incoming_.mandatory,
                             replied,
                             std::exchange(incoming_.histories, {}),
                             routes,
                             {},
                             incoming_.duplicate});
    if (incoming_.exchange.empty() && !replied) note_missing(&tx_publishes_.back().missing);
    return;
  }
  if (!incoming_.histories.empty()) remember(incoming_.histories, message, routes->version());
  if (unroutable && incoming_.mandatory) return_unroutable(message);
  if (!replied && incoming_.repeatable) remember_publish(*message, queues);
  hand_out(message, queues, incoming_.duplicate);
}

void Publisher::remember_publish(const queue::Message& message,
                                 const std::vector<QueueId>& queues) {
  if (queues.empty() || queues.size() > PublishMemo::kQueuesMax) return;
  const RouteVersions versions = route_versions();
  // Only what the exchange and the key alone decide is in the cache.
  if (!route_cache_.find(incoming_.exchange, incoming_.routing_key, versions)) return;
  memo_.put(message, incoming_.mandatory, versions, queues);
}

void Publisher::hand_out(const queue::MessageRef& message, const std::vector<QueueId>& queues,
                         bool duplicate) {
  follow_route(queues);
  if (queues.size() > 1) session_.note_fan_out(queues.size());
  if (mode_ == Mode::kPlain) {
    bool refused = false;
    publish_to(message, 0, queues, &refused);
    return;
  }
  // One more outcome than the queues give, settled last: whatever they answer in between, the tag
  // is not told before all of them were asked.
  const std::uint64_t tag = confirms_.add(1);
  bool refused = false;
  std::uint32_t pending = publish_to(message, tag, queues, &refused);
  if (duplicate) [[unlikely]]
    pending += await_original(tag, &refused);
  if (pending > 0) confirms_.expect_more(tag, pending);
  settle_publish(tag, !refused);
}

// A publisher whose messages all go to one other loop had better live there.
void Publisher::follow_route(const std::vector<QueueId>& queues) {
  const std::uint16_t here = session_.loop().index();
  if (queues.empty() || queues.front().loop == here || mode_ == Mode::kTransaction) return;
  for (const QueueId& id : queues) {
    if (id.loop != queues.front().loop) return;
  }
  session_.move_towards(queues.front().loop, false);
}

std::uint32_t Publisher::publish_to(const queue::MessageRef& message, std::uint64_t publish_seq,
                                    const std::vector<QueueId>& queues, bool* refused) {
  const Published published =
      publish_to_queues(session_.loop(), channel_.address(), publish_seq, message, queues,
                        &session_.vhost()->routes->tables());
  session_.note_published(published);
  *refused |= published.refused;
  return published.outcomes;
}

void Publisher::return_unroutable(const queue::MessageRef& message) {
  const std::size_t size_before = session_.output().size();
  // Confirms of earlier publishes keep their place before it.
  write_confirms();
  session_.write(
      channel_.id(),
      protocol::BasicReturn{.reply_code = static_cast<std::uint16_t>(protocol::ReplyCode::kNoRoute),
                            .reply_text = "NO_ROUTE",
                            .exchange = message->exchange(),
                            .routing_key = message->routing_key()});
  // The address for a direct reply is longer than the name that the client has sent for it.
  const queue::MessageRef fitted = queue::fitted(message, session_.frame_max());
  write_content_frames(session_.output(), session_.frame_max(), channel_.id(),
                       fitted ? fitted : with_headers(*message, {}));
  session_.note_delivery(size_before);
}

void Publisher::direct_reply(queue::MessageRef message) {
  const auto address = parse_direct_reply_name(message->routing_key());
  Loop& loop = session_.loop();
  if (!address || address->loop >= loop.loops().count()) {
    return route_publish(std::move(message), false);
  }
  const auto deliver = [message, to = *address](Loop& home) {
    Channel* channel = sessions_of(home).find_channel(to);
    return channel != nullptr && channel->on_direct_reply(message);
  };
  if (address->loop == loop.index()) return route_publish(message, deliver(loop));
  if (incoming_.mandatory) {
    // A replier that wants to know whether the requester is still there waits for the answer.
    return session_.ask<bool>(
        address->loop, [deliver](Loop& home, const auto& reply) { reply(home, deliver(home)); },
        [this, message](bool replied) { route_publish(message, replied); });
  }
  loop.send(address->loop, Task(deliver));
  route_publish(std::move(message), true);
}

}  // namespace leveret::server
