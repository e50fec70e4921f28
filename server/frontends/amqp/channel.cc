#include "server/frontends/amqp/channel.h"

#include <algorithm>
#include <set>
#include <utility>

#include "config/model/refusals.h"
#include "config/model/stream_arguments.h"
#include "protocol/frame_encoder.h"
#include "protocol/methods.h"
#include "queue/message/message_headers.h"
#include "server/core/clients/names.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/frontends/amqp/message_frames.h"
#include "server/frontends/amqp/methods/dispatch.h"
#include "server/frontends/amqp/methods/reply.h"
#include "server/frontends/amqp/session.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
using protocol::AmqpError;

Channel::Channel(Session& session, ChannelId id, std::uint32_t generation)
    : session_(session),
      id_(id),
      generation_(generation),
      consumers_(session, id, generation),
      created_at_(session.loop().now()) {}

Channel::~Channel() = default;

ChannelState Channel::report() {
  session_.loop().assert_home();
  ChannelState state;
  publisher_.report(&state);
  consumers_.report(&state);
  state.created_at = created_at_;
  state.prefetch = prefetch_;
  state.global_prefetch = global_prefetch_;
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

std::string Channel::new_consumer_tag() {
  session_.loop().assert_home();
  return random_name("amq.ctag-");
}

template <typename Delivery>
void Channel::deliver(const ChannelConsumer& consumer, const Delivery& delivery,
                      std::uint64_t store_key) {
  session_.loop().assert_home();
  const std::uint64_t tag =
      consumers_.record({0, consumer.queue, delivery.seq, consumer.key, store_key},
                        consumer.terms.no_ack, delivery.redelivered);
  const std::size_t size_before = session_.output().size();
  write_message_frames(session_.output(), session_.frame_max(), id_, delivery.message,
                       DeliverStart{consumer.tag, tag, delivery.redelivered});
  if (consumer.terms.no_ack) {
    session_.unsent().add(auto_acked(consumer.queue, delivery));
  } else {
    last_served_ = consumer.key;
    ++consumer_unacked_;
    if (global_prefetch_ != 0) update_global_pause();
  }
  session_.note_delivery(size_before);
}

Receiver::Taken ChannelConsumer::deliver(const queue::Effect& delivery) {
  Session& session = channel->session();
  if (delivery.appended) session.note_reliance();
  channel->deliver(*this, delivery, 0);
  return session.after_delivery(queue, delivery.consumer);
}

// As a call, write_relayed_frames() would cost the fast path four percent.
[[gnu::flatten]] Receiver::Taken ChannelConsumer::relay(const protocol::WholePublish& publish,
                                                        MessageSeq seq) {
  Session& session = channel->session();
  if (!may_relay_frames(publish, session.frame_max())) return Taken::kNo;
  const std::size_t size_before = session.output().size();
  write_relayed_frames(session.output(), channel->id(), publish,
                       DeliverStart{tag, channel->consumers().record_relayed(queue), false});
  session.unsent().add_relayed(size_before, queue, seq, session.loop());
  session.note_delivery(size_before);
  return session.after_delivery(queue, id);
}

bool ChannelConsumer::take(const DeliverMail& mail) {
  return channel->on_remote_delivery(*this, mail);
}

bool Channel::on_remote_delivery(ChannelConsumer& consumer, const DeliverMail& mail) {
  session_.loop().assert_home();
  if (!mail.no_ack && (global_prefetch_ != 0 || consumer.returning)) {
    consumer.brings_messages = true;
    if (consumer.returning || global_full()) {
      return_deliveries(consumer);
      return false;
    }
  }
  deliver(consumer, mail, mail.store_key);
  return true;
}

void Channel::on_consumer_cancelled(ConsumerKey key) {
  session_.loop().assert_home();
  const ClientConsumer* consumer = consumers_.find(key);
  if (consumer == nullptr) return;
  if (session_.client_capability("consumer_cancel_notify")) {
    session_.write(id_, protocol::BasicCancel{.consumer_tag = consumer->tag, .nowait = true});
  }
  consumers_.remove(key);
}

std::size_t Channel::unacked_gets() {
  session_.loop().assert_home();
  return std::max(consumers_.unacked().size(), consumer_unacked_) - consumer_unacked_;
}

bool Channel::settle(SettleKind kind, std::uint64_t tag, bool multiple) {
  session_.loop().assert_home();
  std::vector<UnackedDeliveries::Entry>& entries = settle_scratch_;
  UnackedDeliveries& unacked = consumers_.unacked();
  if (multiple && unacked.size() > UnackedDeliveries::kStep) [[unlikely]] {
    // Each step may cause new deliveries, which the tag 0 must not cover.
    if (tag == 0) tag = unacked.newest_tag();
    for (std::uint64_t step = 0; (step = unacked.step_toward(tag)) != tag;)
      settle(kind, step, true);
  }
  entries.clear();
  const bool known = multiple ? unacked.take_up_to(tag, &entries) : unacked.take(tag, &entries);
  // A client of basic.get waits for each message, whatever its prefetch limit is.
  const bool is_pushed = !entries.empty() && entries.back().consumer != 0 && global_prefetch_ == 0;
  const std::size_t limit = prefetch_ == 0 ? SIZE_MAX : prefetch_;
  session_.note_settlement(
      unacked.size(), is_pushed ? limit - std::min(limit, unacked.size() + entries.size()) : 0);
  if (!known) {
    fail(config::precondition_error("unknown delivery tag " + std::to_string(tag)));
    return false;
  }
  if (publisher_.mode() == Publisher::Mode::kTransaction) {
    if (!entries.empty()) consumers_.defer(kind, entries);
    return true;
  }
  note_settled(entries);
  Loop& loop = session_.loop();
  // First the consumers that waited for the global prefetch, in their turn; then the queue whose
  // message this was. But what goes back to its queue is the next that a consumer of it gets, and a
  // queue of another loop looks at its consumer's own room first.
  const bool queue_first =
      !rule_of(kind).removes() || (!entries.empty() && entries.front().queue.loop != loop.index());
  if (!queue_first) update_global_pause();
  consumers_.settle(kind, entries);
  if (queue_first) update_global_pause();
  if (multiple) ClientConsumers::shrink(&entries);
  return true;
}

void Channel::note_settled(const std::vector<UnackedDeliveries::Entry>& entries) {
  for (const auto& entry : entries) {
    if (entry.consumer != 0) --consumer_unacked_;
  }
}

void Channel::recover() {
  session_.loop().assert_home();
  UnackedDeliveries& unacked = consumers_.unacked();
  for (std::vector<UnackedDeliveries::Entry> entries; !unacked.empty(); entries.clear()) {
    unacked.take_up_to(unacked.step_toward(0), &entries);
    note_settled(entries);
    consumers_.settle(SettleKind::kRecover, entries);
  }
  update_global_pause();
}

void Channel::cancel_consumers(std::set<std::uint16_t>* loops) {
  session_.loop().assert_home();
  clear_reply_consumer();
  consumers_.cancel_all(loops);
}

void Channel::return_messages(std::set<std::uint16_t>* loops) {
  session_.loop().assert_home();
  publisher_.discard();
  consumer_unacked_ = 0;
  consumers_.return_all(loops, /*blameless=*/session_.is_federation_link());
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
                       DeliverStart{reply_tag_, consumers_.next_tag(), false});
  session_.unsent().add_reply();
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
