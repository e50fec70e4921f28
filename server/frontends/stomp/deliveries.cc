#include "server/frontends/stomp/deliveries.h"

#include <algorithm>
#include <utility>

#include "config/model/refusals.h"
#include "protocol/stomp/destination.h"
#include "server/core/clients/delivery_settlement.h"
#include "server/core/queues/discards.h"
#include "server/frontends/stomp/session.h"

namespace leveret::server::stomp {

void Deliveries::deliver(Subscription& subscription, const queue::MessageRef& message,
                         MessageSeq seq, bool redelivered, std::uint64_t store_key) {
  const bool needs_ack = subscription.ack != AckMode::kAuto;
  UnackedDeliveries::Entry entry{.queue = subscription.queue,
                                 .seq = seq,
                                 .consumer = subscription.key,
                                 .store_key = store_key,
                                 .delivered_at = static_cast<std::uint32_t>(session_.loop().now())};
  if (!is_selected(subscription, *message)) {
    if (needs_ack) return discard_later(entry);
    return discard_delivery(session_.loop(), subscription.queue, {.intended = true});
  }
  entry.tag = ++last_tag_;
  session_.counts().add_delivery(needs_ack ? Count::kDeliver : Count::kDeliverNoAck, redelivered);
  if (needs_ack) unacked_.add(entry);
  if (subscription.ack == AckMode::kClient) subscription.unacked_tags.push_back(entry.tag);
  if (subscription.ack_timeout_ms != 0) watch_acks();
  write_message(subscription, message, redelivered);
}

bool Deliveries::is_selected(const Subscription& subscription,
                             const queue::Message& message) const {
  if (!subscription.filter) return true;
  HomeQueues& queues = queues_of(session_.loop());
  config::rule::FieldSource& fields = queues.field_reader().open(message);
  const bool holds = config::rule::holds(*subscription.filter, fields);
  queues.note_filter_work(fields.budget().spent());
  return holds && !fields.budget().exceeded();
}

// The queue cannot take a settlement while it delivers.
void Deliveries::discard_later(const UnackedDeliveries::Entry& entry) {
  discarded_.push_back(entry);
  if (discarded_.size() > 1) return;
  Loop& loop = session_.loop();
  loop.send(loop.index(), Task([id = session_.id()](Loop& later) {
              if (auto* session = connections_of(later).find_as<StompSession>(id))
                session->deliveries().settle_discarded();
            }));
}

void Deliveries::settle_discarded() {
  Entries entries = std::exchange(discarded_, {});
  settle_deliveries(session_.loop(), SettleMail::Kind::kUnwanted, entries);
}

void Deliveries::write_message(const Subscription& subscription, const queue::MessageRef& message,
                               bool redelivered) {
  OutputQueue& output = session_.output();
  const std::size_t size_before = output.size();
  wire::FrameWriter frame = session_.begin_frame("MESSAGE");
  if (subscription.has_id) frame.header("subscription", subscription.name);
  wire::format_destination(message->exchange(), message->routing_key(),
                           session_.settings().stomp.topic_exchange, &scratch_);
  frame.header("destination", scratch_);
  wire::format_delivery_id(session_.handshake().session_name(), {subscription.key, last_tag_},
                           &scratch_);
  frame.header("message-id", scratch_);
  if (subscription.ack != AckMode::kAuto && session_.version() == wire::Version::k12)
    frame.header("ack", scratch_);
  frame.header("redelivered", redelivered ? "true" : "false");
  wire::write_properties(message->properties(), frame);
  const std::string_view body = message->body();
  if (body.size() < OutputQueue::kBorrowFrom) {
    frame.finish(body);
  } else {
    frame.begin_body(body.size());
    output.borrow(message, body);
    output.buffer().append(wire::kFrameEnd);
  }
  session_.note_delivery(size_before);
}

// Acknowledgements.

Handled Deliveries::on_settlement(const wire::Frame& frame) {
  Settlement settlement;
  Transaction* transaction = nullptr;
  bool requeues = session_.settings().stomp.nack_requeues;
  auto error = wire::read_delivery_id(frame, session_.version(),
                                      session_.handshake().session_name(), &settlement.delivery);
  if (!error) error = session_.transactions().find(frame, &transaction);
  if (!error && frame.command == wire::Command::kNack) {
    error = frame.read_flag("requeue", &requeues);
    settlement.kind = requeues ? SettleMail::Kind::kNack : SettleMail::Kind::kReject;
  }
  if (error) return session_.refuse(*error);
  if (transaction != nullptr) return session_.transactions().add(*transaction, settlement);
  settling_.clear();
  if (const auto unknown = take(settlement.delivery, &settling_)) return session_.refuse(*unknown);
  session_.note_settlement(unacked_.size());
  settle(settlement.kind, settling_);
  if (settlement.kind == SettleMail::Kind::kAck) return session_.complete();
  complete_after(settling_.front().queue);
  return Handled::kDone;
}

void Deliveries::complete_after(const QueueId& queue) {
  Connection::LoopSet loops;
  // On a full disk the answer comes only when somebody frees space.
  if (session_.wanted_receipt() && !store_is_full(session_.loop())) loops.insert(queue.loop);
  session_.fence(loops, [this] { session_.complete(); });
}

wire::MaybeError Deliveries::take(wire::DeliveryId delivery, Entries* entries) {
  Subscription* subscription = session_.subscriptions().find(delivery.subscription);
  if (subscription == nullptr) {
    return wire::Error{"Subscription not found",
                       "The subscription of this message has ended, and the message is back in its "
                       "queue. Acknowledge messages before UNSUBSCRIBE."};
  }
  std::deque<std::uint64_t>& tags = subscription->unacked_tags;
  if (subscription->ack == AckMode::kClient &&
      std::binary_search(tags.begin(), tags.end(), delivery.tag)) {
    for (; !tags.empty() && tags.front() <= delivery.tag; tags.pop_front())
      unacked_.take(tags.front(), entries);
    return std::nullopt;
  }
  if (subscription->ack == AckMode::kClientIndividual && unacked_.take(delivery.tag, entries)) {
    if (entries->back().consumer == subscription->key) return std::nullopt;
    unacked_.put_back({entries->back()});
    entries->pop_back();
  }
  return to_stomp_error(config::precondition_error(
      "unknown delivery tag " + std::to_string(delivery.tag) + " of subscription " +
      wire::in_quotes(subscription->name) +
      (subscription->ack == AckMode::kAuto
           ? "; subscribe with ack:client or ack:client-individual to acknowledge messages"
           : "; the message was acknowledged before")));
}

void Deliveries::settle(SettleMail::Kind kind, Entries& entries) {
  if (kind == SettleMail::Kind::kAck) session_.counts()[Count::kAck] += entries.size();
  settle_deliveries(session_.loop(), kind, entries);
}

void Deliveries::requeue(const Subscription& subscription) {
  std::vector<std::uint64_t> tags;
  unacked_.find_oldest([&](const UnackedDeliveries::Entry& entry) {
    if (entry.consumer == subscription.key) tags.push_back(entry.tag);
    return false;
  });
  Entries entries;
  for (const std::uint64_t tag : tags) unacked_.take(tag, &entries);
  settle(SettleMail::Kind::kRequeue, entries);
}

void Deliveries::requeue_all(Connection::LoopSet* loops) {
  settle_discarded();
  Entries entries;
  unacked_.take_all(&entries);
  for (const auto& entry : entries) {
    if (entry.queue.loop != session_.loop().index()) loops->insert(entry.queue.loop);
  }
  settle(session_.is_interrupted() ? SettleMail::Kind::kRelease : SettleMail::Kind::kRequeue,
         entries);
}

// Timeouts.

void Deliveries::set_ack_timeout(Subscription& subscription, std::int64_t queue_timeout_ms) {
  if (subscription.ack == AckMode::kAuto) return;
  subscription.ack_timeout_ms = subscription.own_ack_timeout_ms.value_or(
      queue_timeout_ms < 0 ? session_.settings().limits.consumer_timeout_ms : queue_timeout_ms);
  if (subscription.ack_timeout_ms == 0) return;
  shortest_timeout_ms_ = std::min(shortest_timeout_ms_, subscription.ack_timeout_ms);
  if (!unacked_.empty()) watch_acks();
}

void Deliveries::watch_acks() {
  if (std::exchange(watches_acks_, true)) return;
  Loop& loop = session_.loop();
  const MonotonicMs interval = std::clamp<MonotonicMs>(shortest_timeout_ms_ / 10, 100, 1000);
  loop.call_at(loop.now() + interval, [id = session_.id()](Loop& later) {
    if (auto* session = connections_of(later).find_as<StompSession>(id))
      session->deliveries().check_ack_timeouts();
  });
}

void Deliveries::check_ack_timeouts() {
  watches_acks_ = false;
  const auto now = static_cast<std::uint32_t>(session_.loop().now());
  const Subscription* overdue = nullptr;
  unacked_.find_oldest([&](const UnackedDeliveries::Entry& entry) {
    const std::int64_t age_ms = now - entry.delivered_at;
    // All later deliveries are younger.
    if (age_ms < shortest_timeout_ms_) return true;
    const Subscription* owner = session_.subscriptions().find(entry.consumer);
    if (owner != nullptr && owner->ack_timeout_ms != 0 && age_ms >= owner->ack_timeout_ms)
      overdue = owner;
    return overdue != nullptr;
  });
  if (overdue != nullptr) {
    return session_.close_by_server(config::precondition_error(
        "delivery acknowledgement timed out after " + std::to_string(overdue->ack_timeout_ms) +
        " ms for subscription " + wire::in_quotes(overdue->name) + " of queue '" +
        overdue->queue_name + "'; acknowledge sooner, or raise x-consumer-timeout"));
  }
  if (!unacked_.empty()) watch_acks();
}

void Deliveries::report(ChannelState* state) const {
  state->counts[Count::kUnacked] = unacked_.size();
  if (const auto* oldest = unacked_.find_oldest([](const auto&) { return true; })) {
    state->oldest_unacked_ms =
        static_cast<std::uint32_t>(session_.loop().now()) - oldest->delivered_at;
  }
}

}  // namespace leveret::server::stomp
