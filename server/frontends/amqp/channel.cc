#include "server/frontends/amqp/channel.h"

#include <algorithm>
#include <set>
#include <utility>

#include "config/model/refusals.h"
#include "config/model/stream_arguments.h"
#include "protocol/frame_encoder.h"
#include "protocol/methods.h"
#include "queue/message_headers.h"
#include "server/core/clients/delivery_settlement.h"
#include "server/core/clients/direct_reply.h"
#include "server/core/clients/names.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/dead_letter.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/paging.h"
#include "server/frontends/amqp/ack_timeouts.h"
#include "server/frontends/amqp/message_frames.h"
#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"
#include "server/frontends/amqp/session.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
using protocol::AmqpError;

Channel::Channel(Session& session, ChannelId id, std::uint32_t generation)
    : session_(session), id_(id), generation_(generation), created_at_(session.loop().now()) {}

Channel::~Channel() = default;

ChannelAddress Channel::address() const {
  session_.loop().assert_home();
  return {session_.id(), session_.loop().index(), id_, generation_};
}

ChannelState Channel::report() {
  session_.loop().assert_home();
  ChannelState state;
  publisher_.report(&state);
  state.number = id_.value;
  state.generation = generation_;
  state.created_at = created_at_;
  state.counts = counts_;
  state.counts[Count::kUnacked] = unacked_.size();
  state.prefetch = prefetch_;
  state.global_prefetch = global_prefetch_;
  for (const PendingSettle& pending : tx_settles_) state.acks_uncommitted += pending.entries.size();
  if (const auto* oldest = unacked_.find_oldest([](const auto&) { return true; })) {
    state.oldest_unacked_ms =
        static_cast<std::uint32_t>(session_.loop().now()) - oldest->delivered_at;
  }
  for (const auto& [key, consumer] : consumers_) state.consumers.push_back(*consumer);
  return state;
}

void Channel::on_method(std::uint16_t class_id, std::uint16_t method_id, std::string_view args) {
  session_.loop().assert_home();
  class_id_ = class_id;
  method_id_ = method_id;
  dispatch_method(*this, class_id, method_id, args);
}

void Channel::fail(AmqpError error) {
  session_.loop().assert_home();
  if (error.class_id == 0 && error.method_id == 0) {
    error.class_id = class_id_;
    error.method_id = method_id_;
  }
  session_fail(std::move(error));
}

void Channel::session_fail(AmqpError error) {
  session_.fail(id_, std::move(error));
}

std::optional<std::string> Channel::resolve_queue_name(std::string_view name) {
  session_.loop().assert_home();
  if (!name.empty()) return strip_line_ends(name);
  if (!last_queue_.empty()) return last_queue_;
  fail(protocol::make_error(protocol::ReplyCode::kNotFound, "no previously declared queue"));
  return std::nullopt;
}

ChannelConsumer* Channel::find_consumer(std::string_view tag) {
  session_.loop().assert_home();
  const auto at = consumers_by_tag_.find(tag);
  return at == consumers_by_tag_.end() ? nullptr : at->second;
}

ChannelConsumer& Channel::add_consumer(std::string tag, const QueueId& queue,
                                       const queue::ConsumerSpec& terms) {
  session_.loop().assert_home();
  auto consumer = std::make_unique<ChannelConsumer>();
  consumer->channel = this;
  consumer->key = ++last_consumer_key_;
  consumer->tag = std::move(tag);
  consumer->queue = queue;
  consumer->terms = terms;
  consumer->to = address();
  ChannelConsumer& added = *consumer;
  consumers_by_tag_.emplace(added.tag, &added);
  consumers_.emplace(added.key, std::move(consumer));
  return added;
}

void Channel::remove_consumer(ConsumerKey key) {
  session_.loop().assert_home();
  if (ack_timeouts_) ack_timeouts_->consumer_gone(key);
  const auto at = consumers_.find(key);
  if (at == consumers_.end()) return;
  emit(LifecycleEvent::Kind::kConsumerDeleted, *at->second);
  consumers_by_tag_.erase(at->second->tag);
  consumers_.erase(at);
}

void Channel::consumer_started(ConsumerKey key, ConsumerId id, const std::string& queue,
                               std::int64_t queue_ack_timeout_ms) {
  session_.loop().assert_home();
  const auto at = consumers_.find(key);
  if (at == consumers_.end()) return;
  ChannelConsumer& consumer = *at->second;
  consumer.id = id;
  emit(LifecycleEvent::Kind::kConsumerCreated, consumer);
  set_ack_timeout(consumer, queue, consumer.own_ack_timeout_ms.value_or(queue_ack_timeout_ms));
  // The consumer may begin on a channel that is at its global prefetch.
  if (global_paused_) hold_back(consumer, true);
}

void Channel::emit(LifecycleEvent::Kind kind, const ChannelConsumer& consumer) const {
  if (consumer.id == ConsumerId()) return;
  session_.emit(kind, [&](protocol::FieldTableBuilder& fields) {
    fields.int32("channel", id_.value);
    consumer.add_event_fields(fields);
  });
}

std::string Channel::new_consumer_tag() {
  session_.loop().assert_home();
  return random_name("amq.ctag-");
}

Receiver::Taken ChannelConsumer::deliver(const queue::Effect& delivery) {
  Session& session = channel->session();
  if (delivery.appended) session.note_reliance();
  channel->deliver(*this, delivery.message, delivery.seq, delivery.redelivered, 0);
  return session.after_delivery(queue, delivery.consumer);
}

Receiver::Taken ChannelConsumer::relay(const protocol::WholePublish& publish) {
  Session& session = channel->session();
  if (!may_relay_frames(publish, session.frame_max())) return Taken::kNo;
  const std::size_t size_before = session.output().size();
  write_relayed_frames(session.output(), channel->id(), publish,
                       DeliverStart{tag, channel->next_delivery_tag(), false});
  session.note_delivery(size_before);
  ++channel->counts()[Count::kDeliverNoAck];
  return session.after_delivery(queue, id);
}

void Channel::deliver(const ChannelConsumer& consumer, const queue::MessageRef& message,
                      MessageSeq seq, bool redelivered, std::uint64_t store_key) {
  session_.loop().assert_home();
  const std::uint64_t tag = ++last_delivery_tag_;
  const std::size_t size_before = session_.output().size();
  write_message_frames(session_.output(), session_.frame_max(), id_, message,
                       DeliverStart{consumer.tag, tag, redelivered});
  counts_.add_delivery(consumer.terms.no_ack ? Count::kDeliverNoAck : Count::kDeliver, redelivered);
  if (!consumer.terms.no_ack) {
    last_served_ = consumer.key;
    unacked_.add({tag, consumer.queue, seq, consumer.key, store_key, false,
                  static_cast<std::uint32_t>(session_.loop().now())});
    ++consumer_unacked_;
    if (consumer.ack_timeout_ms != 0) watch_acks();
    if (global_prefetch_ != 0) update_global_pause();
  }
  session_.note_delivery(size_before);
}

bool Channel::on_remote_delivery(const DeliverMail& mail) {
  session_.loop().assert_home();
  const auto at = consumers_.find(mail.consumer);
  if (at == consumers_.end()) return false;
  if (!mail.no_ack && (global_prefetch_ != 0 || at->second->returning)) {
    at->second->brings_messages = true;
    if (at->second->returning || global_full()) {
      return_deliveries(*at->second);
      return false;
    }
  }
  deliver(*at->second, mail.message, mail.seq, mail.redelivered, mail.store_key);
  return true;
}

void Channel::on_consumer_cancelled(ConsumerKey key) {
  session_.loop().assert_home();
  const auto at = consumers_.find(key);
  if (at == consumers_.end()) return;
  if (session_.client_capability("consumer_cancel_notify")) {
    session_.write(id_, protocol::BasicCancel{.consumer_tag = at->second->tag, .nowait = true});
  }
  remove_consumer(key);
}

void Channel::add_got(UnackedDeliveries::Entry entry, const queue::Message& message) {
  session_.loop().assert_home();
  entry.delivered_at = static_cast<std::uint32_t>(session_.loop().now());
  unacked_.add(entry);
  got_bytes_ = queue::memory_of(message);
}

bool Channel::may_get() {
  session_.loop().assert_home();
  if (!paging_of(session_.loop()).holds_deliveries()) return true;
  const std::size_t got = unacked_.size() - std::min(unacked_.size(), consumer_unacked_);
  if (got * got_bytes_ < kUnackedAlways) return true;
  if (!std::exchange(get_refusal_logged_, true)) {
    log_of(LogArea::kConnection)
        .warn(
            "connection {}, channel {}: memory is short, and {} messages of basic.get are "
            "unacknowledged: it gets no more until it acknowledges",
            session_.name(), id_.value, got);
  }
  return false;
}

bool Channel::settle(SettleMail::Kind kind, std::uint64_t tag, bool multiple) {
  session_.loop().assert_home();
  std::vector<UnackedDeliveries::Entry>& entries = settle_scratch_;
  entries.clear();
  const bool known = multiple ? unacked_.take_up_to(tag, &entries) : unacked_.take(tag, &entries);
  // A client of basic.get waits for each message, whatever its prefetch limit is.
  const bool is_pushed = !entries.empty() && entries.back().consumer != 0 && global_prefetch_ == 0;
  const std::size_t limit = prefetch_ == 0 ? SIZE_MAX : prefetch_;
  session_.note_settlement(
      unacked_.size(), is_pushed ? limit - std::min(limit, unacked_.size() + entries.size()) : 0);
  if (!known) {
    fail(config::precondition_error("unknown delivery tag " + std::to_string(tag)));
    return false;
  }
  if (publisher_.mode() == Publisher::Mode::kTransaction) {
    if (!entries.empty()) tx_settles_.push_back({kind, entries});
    return true;
  }
  note_settled(entries);
  // What is rejected may have to be dead-lettered by its queue: nothing is answered before that
  // queue's loop has written it, and its dead letter. A crash may still leave it in both queues if
  // the letter has to be durable first; see joint_publish.cc.
  std::set<std::uint16_t> loops;
  if (kind == SettleMail::Kind::kReject) {
    for (const auto& entry : entries) {
      if (entry.store_key != 0) loops.insert(entry.queue.loop);
    }
  }
  Loop& loop = session_.loop();
  // First the consumers that waited for the global prefetch, in their turn; then the queue whose
  // message this was. But what goes back to its queue is the next that a consumer of it gets, and a
  // queue of another loop looks at its consumer's own room first.
  const bool queue_first = kind == SettleMail::Kind::kNack || kind == SettleMail::Kind::kFail ||
                           (!entries.empty() && entries.front().queue.loop != loop.index());
  if (!queue_first) update_global_pause();
  apply_settle(kind, entries);
  if (queue_first) update_global_pause();
  if (kind != SettleMail::Kind::kAck && queues_of(loop).dead_letters().any_moving() &&
      !store_is_full(loop)) {
    loops.insert(loop.index());
  }
  if (!loops.empty()) session_.fence(loops, [] {});
  return true;
}

void Channel::note_settled(const std::vector<UnackedDeliveries::Entry>& entries) {
  for (const auto& entry : entries) {
    if (entry.consumer != 0) --consumer_unacked_;
  }
}

void Channel::apply_settle(SettleMail::Kind kind, std::vector<UnackedDeliveries::Entry>& entries) {
  if (kind == SettleMail::Kind::kAck) counts_[Count::kAck] += entries.size();
  settle_deliveries(session_.loop(), kind, entries);
}

void Channel::recover() {
  session_.loop().assert_home();
  std::vector<UnackedDeliveries::Entry> entries;
  unacked_.take_all(&entries);
  note_settled(entries);
  apply_settle(SettleMail::Kind::kRecover, entries);
  update_global_pause();
}

void Channel::on_published(const PublishedMail& mail) {
  session_.loop().assert_home();
  if (publisher_.mode() == Publisher::Mode::kTransaction) {
    commit_refused_ |= !mail.accepted;
    if (commit_outcomes_ > 0 && --commit_outcomes_ == 0) finish_commit();
    return;
  }
  publisher_.settle_publish(mail.publish_seq, mail.accepted);
}

void Channel::cancel_consumers(std::set<std::uint16_t>* loops) {
  session_.loop().assert_home();
  Loop& loop = session_.loop();
  clear_reply_consumer();
  consumers_by_tag_.clear();
  auto consumers = std::exchange(consumers_, {});
  for (auto& [key, consumer] : consumers) {
    emit(LifecycleEvent::Kind::kConsumerDeleted, *consumer);
    if (consumer->queue.loop != loop.index()) loops->insert(consumer->queue.loop);
    tell_queue(loop, consumer->queue, [id = consumer->id](QueueHost& host) { host.cancel(id); });
  }
}

void Channel::return_messages(std::set<std::uint16_t>* loops) {
  session_.loop().assert_home();
  // Settlements of a transaction that never committed go back, too.
  std::vector<UnackedDeliveries::Entry> entries;
  for (PendingSettle& pending : tx_settles_) {
    entries.insert(entries.end(), pending.entries.begin(), pending.entries.end());
  }
  tx_settles_.clear();
  publisher_.discard();
  unacked_.take_all(&entries);
  consumer_unacked_ = 0;
  const std::uint16_t here = session_.loop().index();
  for (const auto& entry : entries) {
    if (entry.queue.loop != here) loops->insert(entry.queue.loop);
  }
  // Stopping a shovel is not a failed delivery, so it does not count toward a delivery limit.
  if (session_.kind() == ConnectionKind::kShovel)
    return apply_settle(SettleMail::Kind::kUndeliver, entries);
  // Neither is the end of a federation link. RabbitMQ's links have the same connection name.
  const bool is_link = session_.client().client_name().starts_with("Federation link (");
  apply_settle(session_.is_interrupted() || is_link ? SettleMail::Kind::kRelease
                                                    : SettleMail::Kind::kRequeue,
               entries);
}

bool Channel::on_direct_reply(const queue::MessageRef& message) {
  session_.loop().assert_home();
  if (reply_name_ != message->routing_key()) return false;
  const queue::MessageRef fitted = queue::fitted(message, session_.frame_max());
  if (fitted == nullptr) {
    log_of(LogArea::kConnection)
        .error("connection {}: a direct reply is not delivered: {}", session_.name(),
               header_too_large_error(*message, session_.frame_max()).text);
    return false;
  }
  const std::size_t size_before = session_.output().size();
  write_message_frames(session_.output(), session_.frame_max(), id_, fitted,
                       DeliverStart{reply_tag_, next_delivery_tag(), false});
  session_.note_reply(size_before);
  return true;
}

void Channel::set_reply_consumer(std::string tag) {
  session_.loop().assert_home();
  reply_tag_ = std::move(tag);
  reply_name_ = direct_reply_name(address());
}

void Channel::clear_reply_consumer() {
  session_.loop().assert_home();
  reply_tag_.clear();
  reply_name_.clear();
}

}  // namespace leveret::server
