#include "server/core/clients/publish/incoming_publish.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "exchange/extra_keys.h"
#include "exchange/types/delayed.h"
#include "protocol/limits.h"
#include "protocol/mqtt/topic_keys.h"
#include "queue/message/expiration.h"
#include "queue/message/message_headers.h"
#include "server/core/auth/auth_service.h"
#include "server/core/clients/publish/loop_gathers.h"
#include "server/core/clients/publish/message_stamps.h"
#include "server/core/clients/store_state.h"
#include "server/core/queues/dead_letters/death_history.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/inspection/tracing.h"
#include "server/core/queues/publish/link_trailer.h"

namespace leveret::server {
namespace {

protocol::AmqpError disk_full_error(std::uint64_t body_size) {
  return protocol::make_error(
      protocol::ReplyCode::kContentTooLarge,
      "message size " + std::to_string(body_size) + " is larger than the free disk space");
}

bool give_to_requester(const Loop& home, const ChannelAddress& to, const queue::MessageRef& reply) {
  Connection* requester = connections_of(home).find(to.connection);
  return requester != nullptr && requester->on_direct_reply(to, reply);
}

}  // namespace

using protocol::FieldTable;

ErrorResult IncomingPublish::check(std::string_view properties, std::uint64_t body_size,
                                   std::string_view reply_address, queue::Message::Parts* parts) {
  const std::uint64_t size_max = connection_.settings().limits.max_message_size;
  if (body_size > size_max) {
    return config::precondition_error("message size " + std::to_string(body_size) +
                                      " is larger than configured max size " +
                                      std::to_string(size_max));
  }
  // A route is cached only for a publish that was allowed.
  checked_ = route_cache_.find(exchange_, routing_key_, route_versions());
  if (checked_ == nullptr) {
    if (auto refusal = authorize()) return refusal;
  }
  extra_keys_.clear();
  headers_.clear();
  properties_.clear();
  repeatable_ = true;
  require_all_ = false;
  exact_topic_.clear();
  reply_to_.clear();
  trailer_.clear();
  starts_gather_ = false;
  *parts = {exchange_, routing_key_, properties, body_size};
  if (changes_messages_) [[unlikely]]
    return check_changed(reply_address, parts);
  // Two zero bytes: no property at all, the usual case of a light publisher.
  if (properties != std::string_view("\0\0", 2)) {
    if (auto error = read_properties(properties, reply_address, parts)) return error;
  }
  return std::nullopt;
}

ErrorResult IncomingPublish::check_changed(std::string_view reply_address,
                                           queue::Message::Parts* parts) {
  const bool stamps = !has_fixed_queue() && connection_.settings().stamps.any();
  repeatable_ = !has_fixed_queue() && !stamps;
  if (stamps) {
    Loop& loop = connection_.loop();
    stamped_properties_ = stamp_properties(parts->properties, connection_.settings().stamps,
                                           loop.wall_ms(), routes_of(loop).node());
    parts->properties = stamped_properties_;
  }
  if (auto error = read_properties(parts->properties, reply_address, parts)) return error;
  if (has_fixed_queue()) {
    parts->exchange = named_exchange_;
    parts->routing_key = named_routing_key_;
    parts->persistent |= connection_.client().stores_transient();
    if (parts->persistent && !has_disk_room(parts->body_size))
      return disk_full_error(parts->body_size);
    // The queues that a CC header names got their copies when the message was first published.
    extra_keys_.clear();
    require_all_ = false;
  }
  waits_for_room_ = should_wait_for_room();
  if (waits_for_room_) repeatable_ = false;
  return std::nullopt;
}

bool IncomingPublish::should_wait_for_room() const {
  if (terms_.waits_for_room == WaitsForRoom::kNever) return false;
  if (terms_.waits_for_room == WaitsForRoom::kAlways) return true;
  const exchange::RouteSnapshot& routes = *connection_.client().vhost()->routes;
  if (exchange_.empty()) {
    return std::any_of(extra_keys_.begin(), extra_keys_.end(), [&](const std::string& key) {
      return key != routing_key_ && routes.find_queue(key).has_value();
    });
  }
  const auto* found = routes.tables().find_exchange(exchange_);
  return found != nullptr && (found->queue_bindings != 1 || found->exchange_bindings > 0 ||
                              !found->alternate.view().empty());
}

void IncomingPublish::redirect_to_fixed_queue() {
  named_exchange_.swap(exchange_);
  named_routing_key_.swap(routing_key_);
  exchange_.clear();
  routing_key_ = connection_.client().fixed_queue();
}

// The route cache cannot remember this result for gathers, because each has another address.
ErrorResult IncomingPublish::authorize_default_exchange() {
  const ClientContext& client = connection_.client();
  if (default_exchange_rights_ == client.rights()->version()) return std::nullopt;
  if (auto refusal = client.access().publish("")) return refusal;
  default_exchange_rights_ = client.rights()->version();
  return std::nullopt;
}

ErrorResult IncomingPublish::authorize() try {
  if (exchange_.empty()) return authorize_default_exchange();
  const ClientContext& client = connection_.client();
  if (auto refusal = client.access().publish(exchange_)) return refusal;
  const auto info = client.vhost()->routes->find_exchange(exchange_);
  if (!info) return config::no_exchange_error(exchange_, client.vhost_name());
  if (info->internal) {
    return protocol::make_error(protocol::ReplyCode::kAccessRefused,
                                "cannot publish to internal exchange '" + exchange_ +
                                    "' in vhost '" + client.vhost_name() + "'");
  }
  if (!has_topics(info->type)) return std::nullopt;
  return client.access().publish_topic(exchange_, routing_key_);
} catch (PermissionUnknown& unknown) {
  unknown.publishes_to = exchange_;
  throw;
}

ErrorResult IncomingPublish::read_properties(std::string_view raw, std::string_view reply_address,
                                             queue::Message::Parts* parts) {
  // AMQP cannot split properties into frames. A link moves what a broker has accepted already.
  const std::size_t size_max = request_frame_max(connection_.settings().limits) -
                               protocol::kFrameOverhead - protocol::kContentHeaderFixedBytes;
  if (raw.size() > size_max && connection_.kind() != ConnectionKind::kShovel) [[unlikely]] {
    return config::precondition_error(
        "the properties of the message are larger than frame_max allows: " +
        std::to_string(raw.size()) + " bytes, of " + std::to_string(size_max) + " at most");
  }
  protocol::BasicProperties properties;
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
  if (properties.user_id) {
    const ClientContext& client = connection_.client();
    // The user's tags may change without a change of the permissions.
    repeatable_ = false;
    const bool is_own_name = *properties.user_id == client.user();
    if (!is_own_name && !client.may_use_user_id(*properties.user_id)) {
      return config::precondition_error("user_id property set to '" +
                                        std::string(*properties.user_id) +
                                        "' but authenticated user was '" + client.user() + "'");
    }
    parts->verified_sender = is_own_name && client.is_own_user();
  }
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
    if (auto error = read_header_keys(*properties.headers, &headers_without_bcc, &rewrite))
      return error;
    if (rewrite) properties.headers = FieldTable(headers_without_bcc);
    if (connection_.client().is_link()) [[unlikely]] {
      if (auto others = read_link_headers(*properties.headers, parts)) {
        headers_without_bcc = std::move(*others);
        properties.headers = FieldTable(headers_without_bcc);
        rewrite = true;
      }
    }
    headers_.assign(properties.headers->bytes());
  }
  if (properties.reply_to) reply_to_ = *properties.reply_to;
  if (properties.reply_to && *properties.reply_to == kReplyTo) {
    if (reply_address.empty())
      return config::precondition_error("fast reply consumer does not exist");
    properties.reply_to = reply_address;
    rewrite = true;
  }
  if (starts_gather_) [[unlikely]] {
    if (auto error = read_gather(raw, &properties)) return error;
    rewrite = true;
  }
  if (rewrite || !extra_keys_.empty() || require_all_ || !exact_topic_.empty()) repeatable_ = false;
  if (rewrite) {
    properties_ = protocol::encode_properties(properties);
    parts->properties = properties_;
  }
  if (parts->persistent && !has_disk_room(parts->body_size))
    return disk_full_error(parts->body_size);
  return std::nullopt;
}

std::optional<std::string> IncomingPublish::read_link_headers(FieldTable headers,
                                                              queue::Message::Parts* parts) {
  parts->own_deaths = own_deaths_from_link(headers);
  if (parts->own_deaths > 0) repeatable_ = false;
  const auto trailer = headers.find(protocol::kTrailerHeader);
  if (!trailer && !headers.find(kRepublishedDeathsHeader)) return std::nullopt;
  if (trailer && may_store_trailers(connection_.loop())) trailer_ = trailer->payload;
  return protocol::FieldTableBuilder()
      .copy_without(headers, {kRepublishedDeathsHeader, protocol::kTrailerHeader})
      .take();
}

ErrorResult IncomingPublish::read_gather(std::string_view raw,
                                         protocol::BasicProperties* properties) {
  if (gather_ == nullptr) gather_ = std::make_unique<IncomingGather>(connection_);
  if (auto error = gather_->read({exchange_, routing_key_, raw, mandatory_}, properties))
    return error;
  headers_.assign(properties->headers->bytes());
  // The broker publishes the answer to reply_to on behalf of this client.
  return authorize_default_exchange();
}

ErrorResult IncomingPublish::read_header_keys(FieldTable headers, std::string* without_bcc,
                                              bool* rewrite) {
  if (auto error = exchange::read_extra_keys(headers, exchange::kCc, &extra_keys_)) return error;
  if (auto error = exchange::read_extra_keys(headers, exchange::kBcc, &extra_keys_)) return error;
  require_all_ = exchange::requires_all(headers);
  const ClientContext& client = connection_.client();
  const auto info = client.vhost()->routes->find_exchange(exchange_);
  const bool delayed = info && info->type == exchange::ExchangeType::kDelayedMessage &&
                       exchange::delay_of(headers) > 0;
  bool has_bcc = false;
  bool has_exact_topic = false;
  for (const auto& header : headers) {
    has_bcc |= header.name == exchange::kBcc;
    has_exact_topic |= header.name == protocol::mqtt::kTopicHeader;
    // A shovel with a fixed queue copies messages as they are.
    if (asks_for_gather(header.name)) [[unlikely]]
      starts_gather_ = !has_fixed_queue();
  }
  if (has_exact_topic) {
    const std::string_view topic = headers.string_or(protocol::mqtt::kTopicHeader);
    // Routing ignores a longer one.
    if (topic.size() <= protocol::kShortStringMax) exact_topic_.assign(topic);
  }
  // A delayed message needs its BCC once more. The header is removed when the delay is over.
  if (has_bcc && !delayed) {
    *without_bcc = exchange::without(headers, exchange::kBcc);
    *rewrite = true;
  }
  if (info && info->follows_slip) {
    if (auto error = exchange::check_slip(headers)) return error;
  }
  if (info && has_topics(info->type)) {
    for (const std::string& key : extra_keys_) {
      if (auto refusal = client.access().publish_topic(exchange_, key)) return refusal;
    }
    // A Sparkplug topic has two possible keys. Permissions are written for the configured one.
    if (has_exact_topic && client.rights()->has_topic_permissions()) [[unlikely]] {
      std::string key;
      protocol::mqtt::key_of_topic(protocol::mqtt::exact_topic(headers, routing_key_),
                                   connection_.settings().mqtt.sparkplug, &key);
      if (!key.empty() && key != routing_key_) return client.access().publish_topic(exchange_, key);
    }
  }
  return std::nullopt;
}

bool IncomingPublish::send_reply(const queue::MessageRef& message) {
  Loop& loop = connection_.loop();
  const std::string& vhost = connection_.client().vhost_name();
  connection_.note_adds_replies();
  if (gathers_of(loop).take_reply(vhost, message)) return true;
  const auto to = parse_direct_reply_name(message->routing_key());
  if (!to || to->loop >= loop.loops().count()) return false;
  if (to->loop == loop.index()) return give_to_requester(loop, *to, message);
  const auto deliver = [message, to, vhost](Loop& home) {
    if (give_to_requester(home, *to, message)) return;
    if (const auto view = routes_of(home).find(vhost)) {
      constexpr Discard kUnanswered{
          .reason = DiscardReason::kUnroutable,
          .because = "the requester of a direct reply has left, or cannot receive it"};
      discard(*view, "", kUnanswered);
      if (is_kept_at(home, *view, "", kUnanswered))
        queues_of(home).keeper()->add(vhost, {kUnanswered.reason, kUnanswered.because}, message);
    }
  };
  loop.send(to->loop, Task(deliver));
  return true;
}

void IncomingPublish::deliver_reply(queue::MessageRef message,
                                    std::function<void(queue::MessageRef, bool)> then) {
  const auto to =
      mandatory_ && !is_gather_reply() ? parse_direct_reply_name(routing_key_) : std::nullopt;
  if (!to || to->loop >= connection_.loop().loops().count())
    return then(message, send_reply(message));
  connection_.note_adds_replies();
  connection_.ask<bool>(
      to->loop,
      [message, to](Loop& home, const auto& reply) {
        reply(home, give_to_requester(home, *to, message));
      },
      [message, then = std::move(then)](bool delivered) { then(message, delivered); });
}

bool IncomingPublish::may_be_stored(const queue::Message& message,
                                    const std::vector<QueueId>& queues,
                                    const Routed& routed) const {
  // Some queues store transient messages, too.
  return message.persistent() || routed.delayed ||
         connection_.client().vhost()->routes->tables().any_stores_all(queues);
}

ErrorResult IncomingPublish::claim_disk(const queue::Message& message,
                                        const std::vector<QueueId>& queues) {
  Loop& loop = connection_.loop();
  if (disk_budget_of(loop).is_small(message.image_size()) ||
      !may_be_stored(message, queues, routed_))
    return std::nullopt;
  // Other large messages may have arrived since the header was checked.
  if (queues_of(loop).budget().claim(queue::store::DiskUse::kPublish, message)) return std::nullopt;
  return disk_full_error(message.charged_bytes());
}

ErrorResult IncomingPublish::route(RoutedPublish* publish, bool in_transaction) {
  // This comes first, so that no exchange remembers a refused request.
  if (starts_gather_) [[unlikely]] {
    publish->gather = gather_->reserve();
    if (publish->gather == nullptr) return gather_limit_error();
  }
  if (!trailer_.empty()) [[unlikely]]
    restore_trailer(&publish->message, trailer_);
  const std::vector<QueueId>& queues = find_queues(&publish->message, in_transaction);
  publish->queues = &queues;
  publish->mandatory = mandatory_;
  // A claim blocks its value for other messages, so it must not stay here.
  if (routed_.claims) [[unlikely]]
    publish->claims = std::move(routed_.claims);
  // One read may bring thousands of messages. Rule work counts like fan-out, so that the loop
  // serves other clients between costly ones.
  constexpr std::uint64_t kWorkPerQueueEntry = 128;
  if (routed_.rule_work >= kWorkPerQueueEntry && socket_ != nullptr)
    socket_->note_fan_out(routed_.rule_work / kWorkPerQueueEntry);
  if (routed_.too_costly) [[unlikely]] {
    return config::precondition_error("the content rules for a message to exchange '" + exchange_ +
                                      "' exceed the work limit; send a smaller message, or "
                                      "simplify the rule that the broker's log names");
  }
  const VhostView& vhost = *connection_.client().vhost();
  if (publish->message->image_size() >= LargeInput::kBytesMin) [[unlikely]] {
    if (socket_ != nullptr) socket_->end_large_input();
    // A transaction claims its space at the commit.
    if (auto error = in_transaction ? std::nullopt : claim_disk(*publish->message, queues))
      return error;
  }
  if (exchange_ != counted_exchange_) {
    pass_on_counts();
    counted_exchange_ = exchange_;
    publish->changes_exchange = true;
  }
  count(queues.size());
  if (!reply_to_.empty() && !queues.empty())
    connection_.recent_requests().note(reply_to_, queues.front());
  if (queues.empty() && !publish->replied && !routed_.refused) [[unlikely]] {
    publish->mandatory &= terms_.returns_duplicates || !routed_.duplicate;
    ++counts_[publish->mandatory ? Count::kReturned : Count::kDropped];
    // The default exchange has no events.
    if (exchange_.empty()) vhost.tallies->count("", FlowCount::kUnmatched);
  }
  return std::nullopt;
}

[[gnu::always_inline]] inline Published IncomingPublish::give_to_queues(RoutedPublish& publish,
                                                                        const Routed& routed,
                                                                        std::uint64_t seq) {
  queue::MessageRef& message = publish.message;
  const std::vector<QueueId>* queues = publish.queues;
  routed.update_slip(&message);
  if (publish.gather != nullptr) [[unlikely]]
    gathers_of(connection_.loop()).open(std::move(publish.gather), queues->size());
  if (publish.commit != nullptr || (require_all_ && queues->size() > 1 && !waits_for_room_))
      [[unlikely]]
    return give_to_commit(publish, routed, seq);
  routed.remember(message);
  if (publish.ledger != nullptr || waits_for_room_) [[unlikely]]
    return hand_out_rare(publish, !queues->empty() || publish.replied, seq);
  return hand_out(message, *queues, seq, publish.claims);
}

Submitted IncomingPublish::enqueue(RoutedPublish& publish, const Routed& routed,
                                   std::uint64_t seq) {
  const queue::MessageRef& message = publish.message;
  const std::vector<QueueId>* queues = publish.queues;
  const bool is_routed = !queues->empty() || publish.replied || routed.refused;
  queue::MessageRef returned;
  if (!is_routed && publish.mandatory) {
    returned = publish.gather ? request_as_sent(*publish.gather, *message) : message;
  } else if (!is_routed && !routed.too_costly && discard_unroutable(*message, routed)) {
    return {keep_unroutable(publish, routed, seq), false};
  }
  Submitted result{give_to_queues(publish, routed, seq), is_routed, std::move(returned)};
  if (routed.refused) refuse_delayed(*connection_.client().vhost(), exchange_, seq, &result);
  return result;
}

Published IncomingPublish::hand_out_rare(const RoutedPublish& publish, bool is_routed,
                                         std::uint64_t seq) {
  if (publish.ledger != nullptr) {
    std::vector<QueueId> with_ledger = *publish.queues;
    // A deduplicating exchange would take the ledger for a queue that has accepted the message.
    if (is_routed || !publish.claims) with_ledger.push_back(*publish.ledger);
    return hand_out(publish.message, with_ledger, seq, publish.claims);
  }
  const std::vector<QueueId>& queues = *publish.queues;
  if (queues.size() > 1 && socket_ != nullptr) socket_->note_fan_out(queues.size());
  Loop& loop = connection_.loop();
  const ChannelAddress from{connection_.id(), loop.index(), terms_.channel, terms_.generation};
  const exchange::RouteTables* routes = &connection_.client().vhost()->routes->tables();
  const Published published =
      publish.claims ? publish_deduplicated(loop, from, seq, publish.message, queues, routes,
                                            publish.claims, /*waits_for_room=*/true)
                     : publish_or_wait(loop, from, seq, publish.message, queues, routes);
  if (socket_ != nullptr) socket_->note_published(published);
  return published;
}

const std::vector<QueueId>& IncomingPublish::find_queues(queue::MessageRef* message,
                                                         bool deduplicate_later) {
  const bool plain = extra_keys_.empty() && !require_all_;
  // The routes or the permissions may have changed while the body arrived.
  const bool is_cached = plain && checked_ != nullptr && checked_->versions == route_versions() &&
                         checked_->exact_topic == exact_topic_;
  cached_ = is_cached ? checked_ : nullptr;
  if (cached_ != nullptr) {
    routed_.reset();
    if (!cached_->events.empty()) [[unlikely]] {
      routed_.filtered = is_filtered(cached_->events);
      count_events(cached_->events);
    }
    return cached_->queues;
  }
  const ClientContext& client = connection_.client();
  Loop& loop = connection_.loop();
  std::vector<QueueId>& queues = routes_of(loop).scratch();
  // No queue has such a name, and an address that is used so briefly must not fill the cache.
  if (plain && is_gather_reply() && !client.vhost()->observers) {
    routed_.reset();
    queues.clear();
    return queues;
  }
  const std::vector<std::string_view> extra(extra_keys_.begin(), extra_keys_.end());
  exchange::RouteRequest request{
      exchange_,         routing_key_, extra, FieldTable(headers_), (*message)->properties(),
      (*message)->body()};
  request.trailer = (*message)->trailer();
  request.require_all = require_all_;
  request.mandatory = mandatory_;
  request.deduplicate_later = deduplicate_later;
  routed_ = route_message(loop, *client.vhost(), MessageSource::kClient, request, &queues);
  if (plain && routed_.cacheable) {
    cached_ = route_cache_.put(exchange_, routing_key_, route_versions(), queues,
                               routes_of(loop).router().events(), exact_topic_);
  } else if (client.vhost()->observers) [[unlikely]] {
    trace(*message, queues);
  }
  // A router knows only the broker's own users, and would mistake a namesake for one of them.
  if (routed_.to_control_queue && client.is_own_user())
    *message = with_verified_sender(**message, client.user());
  return queues;
}

void IncomingPublish::trace(const queue::MessageRef& message,
                            const std::vector<QueueId>& queues) const {
  const ClientContext& client = connection_.client();
  if (!client.vhost()->routes->tables().tracing) return;
  trace_publish(connection_.loop(), *client.vhost(), client.traced_as(terms_.channel.value),
                message, extra_keys_, queues);
}

void IncomingPublish::count_events(const exchange::RouteEvents& events) const {
  const VhostView& vhost = *connection_.client().vhost();
  vhost.tallies->count(*vhost.routes, events);
}

void IncomingPublish::count_lost(std::string_view because) const {
  discard(*connection_.client().vhost(), exchange_, {.because = because});
}

bool IncomingPublish::discard_unroutable(const queue::Message& message,
                                         const Routed& routed) const {
  const ClientContext& client = connection_.client();
  const std::string_view exchange = has_fixed_queue() ? exchange_ : message.exchange();
  const std::string_view routing_key = has_fixed_queue() ? routing_key_ : message.routing_key();
  const std::string_view because = describe_read_problem(routed.read_problem);
  if (routed.filtered || (terms_.expects_unroutable && because.empty())) {
    const auto reason = routed.duplicate ? DiscardReason::kDuplicate : DiscardReason::kUnroutable;
    discard(*client.vhost(), exchange, {.reason = reason, .intended = true});
    return false;
  }
  const auto describe = [this, &client]() -> UnroutablePublisher {
    const bool is_listed = connection_.kind() != ConnectionKind::kRequest;
    return {client.user(), client_label(client.client_name(), client.user(), connection_.peer()),
            is_listed ? connection_.name() : ""};
  };
  client.vhost()->tallies->note_unroutable(exchange, routing_key, connection_.id(), describe,
                                           connection_.loop().now(), because);
  return is_kept_at(connection_.loop(), *client.vhost(), exchange, {DiscardReason::kUnroutable});
}

Published IncomingPublish::keep_unroutable(RoutedPublish& publish, const Routed& routed,
                                           std::uint64_t seq) {
  const VhostView& vhost = *connection_.client().vhost();
  const queue::MessageRef sent =
      publish.gather ? request_as_sent(*publish.gather, *publish.message) : publish.message;
  Published published = give_to_queues(publish, routed, seq);
  DiscardKeeper& keeper = *queues_of(connection_.loop()).keeper();
  const queue::MessageRef copy = keeper.copy_for_publisher(
      vhost, {DiscardReason::kUnroutable, describe_read_problem(routed.read_problem)}, *sent);
  const std::optional<QueueId> target = vhost.routes->tables().discarded_queue;
  if (!copy || !target) return published;
  if (publish.commit != nullptr) {
    publish.commit->publishes.push_back({copy, {*target}});
    return published;
  }
  // As in any queue, only the confirm of a persistent message waits for the disk.
  const Published kept = hand_out(copy, {*target}, copy->persistent() ? seq : 0);
  published.outcomes += kept.outcomes;
  published.bytes_under_way += kept.bytes_under_way;
  return published;
}

IncomingPublish::RouteAgain IncomingPublish::route_again() const {
  return
      [vhost = *connection_.client().vhost(), name = exchange_, key = routing_key_,
       keys = extra_keys_, headers = headers_, require_all = require_all_, mandatory = mandatory_](
          Loop& loop, const queue::Message& message, std::vector<QueueId>* queues) {
        const std::vector<std::string_view> extra(keys.begin(), keys.end());
        exchange::RouteRequest request{
            name, key, extra, FieldTable(headers), message.properties(), message.body()};
        request.trailer = message.trailer();
        request.require_all = require_all;
        request.mandatory = mandatory;
        return route_message(loop, vhost, MessageSource::kClientAgain, request, queues);
      };
}

void IncomingPublish::pass_on_counts() {
  if (counts_[Count::kPublish] + counts_[Count::kConfirm] == 0) return;
  totals_ += counts_;
  Loop& loop = connection_.loop();
  if (terms_.protocol != nullptr)
    protocol_totals_of(loop, *terms_.protocol).add_published(counts_, confirming_);
  connections_of(loop).counters().add_published(connection_.client().vhost_name(),
                                                counted_exchange_, counts_, confirming_);
  by_exchange_.add(counted_exchange_, std::exchange(counts_, {}));
}

void IncomingPublish::report(ChannelState* state) {
  constexpr std::size_t kQueuesShownMax = 128;
  pass_on_counts();
  state->by_exchange = by_exchange_.report();
  state->confirms = confirming_;
  if (totals_[Count::kPublish] > 0) state->exchanges.insert(counted_exchange_);
  for (const RouteCache::Entry& cached : route_cache_.entries()) {
    if (cached.used) state->exchanges.insert(cached.exchange);
    if (cached.queues.size() <= kQueuesShownMax)
      state->queues.insert(cached.queues.begin(), cached.queues.end());
  }
}

}  // namespace leveret::server
