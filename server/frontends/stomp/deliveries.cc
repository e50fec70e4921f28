#include "server/frontends/stomp/deliveries.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "protocol/stomp/destination.h"
#include "queue/message/message_view.h"
#include "server/frontends/stomp/session.h"

namespace leveret::server::stomp {
namespace {

wire::Error ended_subscription_error() {
  return {"Subscription not found",
          "The subscription of this message has ended, and the message is back in its queue. "
          "Acknowledge messages before UNSUBSCRIBE."};
}

}  // namespace

template <typename Delivery>
void Deliveries::deliver(Subscription& subscription, const Delivery& delivery,
                         std::uint64_t store_key) {
  ClientConsumers& channel = session_.channel();
  const bool no_ack = subscription.terms.no_ack;
  if (subscription.filter && !channel.selects(*subscription.filter, *delivery.message)) {
    if (no_ack) return channel.discard_unsent(subscription.queue, {.intended = true});
    return channel.settle_unsent(SettleKind::kUnwanted, subscription.queue, delivery.seq);
  }
  const std::uint64_t tag =
      channel.record({0, subscription.queue, delivery.seq, subscription.key, store_key}, no_ack,
                     delivery.redelivered);
  if (subscription.ack == AckMode::kClient) subscription.unacked_tags.push_back(tag);
  const std::size_t size_before = session_.output().size();
  write_message(subscription, delivery.message, tag, delivery.redelivered);
  if (no_ack) session_.unsent().add(auto_acked(subscription.queue, delivery));
  session_.note_delivery(size_before);
}

template void Deliveries::deliver(Subscription&, const queue::Effect&, std::uint64_t);
template void Deliveries::deliver(Subscription&, const DeliverMail&, std::uint64_t);

void Deliveries::write_message(const Subscription& subscription, const queue::MessageRef& message,
                               std::uint64_t tag, bool redelivered) {
  OutputQueue& output = session_.output();
  wire::FrameWriter frame = session_.begin_frame("MESSAGE");
  if (subscription.has_id) frame.header("subscription", subscription.name);
  wire::format_destination(message->exchange(), message->routing_key(),
                           session_.settings().stomp.topic_exchange, &scratch_);
  frame.header("destination", scratch_);
  wire::format_delivery_id(session_.handshake().session_name(), {subscription.key, tag}, &scratch_);
  frame.header("message-id", scratch_);
  if (subscription.ack != AckMode::kAuto && session_.version() == wire::Version::k12)
    frame.header("ack", scratch_);
  frame.header("redelivered", redelivered ? "true" : "false");
  wire::write_properties(queue::MessageView(*message), frame);
  const std::string_view body = message->body();
  if (body.size() < OutputQueue::kBorrowFrom) {
    frame.finish(body);
  } else {
    frame.begin_body(body.size());
    output.borrow(message, body);
    output.buffer().append(wire::kFrameEnd);
  }
}

// Acknowledgements.

Handled Deliveries::on_settlement(const wire::Frame& frame) {
  Settlement settlement;
  Transaction* transaction = nullptr;
  auto error = wire::read_delivery_id(frame, session_.version(),
                                      session_.handshake().session_name(), &settlement.delivery);
  if (!error) error = session_.transactions().find(frame, &transaction);
  if (error) return session_.skip(*error);
  if (frame.command == wire::Command::kNack) {
    bool requeues = session_.settings().stomp.nack_requeues;
    // An unclear value must not drop the message.
    if (frame.read_flag("requeue", &requeues).has_value()) requeues = true;
    settlement.kind = requeues ? SettleKind::kRequeue : SettleKind::kReject;
  }
  // After UNSUBSCRIBE the message is back in its queue. A commit that would remove it must fail.
  if (transaction != nullptr && settlement.kind != SettleKind::kRequeue)
    return session_.transactions().add(*transaction, settlement);
  // An asynchronous handler may finish after UNSUBSCRIBE. Many clients disconnect at any ERROR, so
  // only one that waits for a receipt gets it.
  if (session_.subscriptions().find(settlement.delivery.subscription) == nullptr)
    return session_.wanted_receipt() ? session_.skip(ended_subscription_error()) : Handled::kDone;
  if (transaction != nullptr) return session_.transactions().add(*transaction, settlement);
  settling_.clear();
  if (const auto unknown = take(settlement.delivery, &settling_)) return session_.refuse(*unknown);
  session_.note_settlement(session_.channel().unacked().size());
  session_.channel().settle(settlement.kind, settling_);
  const QueueId queue = settling_.front().queue;
  ClientConsumers::shrink(&settling_);
  if (settlement.kind == SettleKind::kAck) return session_.complete();
  complete_after(queue);
  return Handled::kDone;
}

void Deliveries::complete_after(const QueueId& queue) {
  if (session_.wanted_receipt())
    session_.channel().when_settled(queue, [this] { session_.complete(); });
}

wire::MaybeError Deliveries::take(wire::DeliveryId delivery, Entries* entries) {
  Subscription* subscription = session_.subscriptions().find(delivery.subscription);
  if (subscription == nullptr) return ended_subscription_error();
  UnackedDeliveries& unacked = session_.channel().unacked();
  std::deque<std::uint64_t>& tags = subscription->unacked_tags;
  if (subscription->ack == AckMode::kClient &&
      std::binary_search(tags.begin(), tags.end(), delivery.tag)) {
    for (; !tags.empty() && tags.front() <= delivery.tag; tags.pop_front())
      unacked.take(tags.front(), entries);
    return std::nullopt;
  }
  if (subscription->ack == AckMode::kClientIndividual && unacked.take(delivery.tag, entries)) {
    if (entries->back().consumer == subscription->key) return std::nullopt;
    unacked.put_back({entries->back()});
    entries->pop_back();
  }
  return to_stomp_error(config::precondition_error(
      "unknown delivery tag " + std::to_string(delivery.tag) + " of subscription " +
      wire::in_quotes(subscription->name) +
      (subscription->ack == AckMode::kAuto
           ? "; subscribe with ack:client or ack:client-individual to acknowledge messages"
           : "; the message was acknowledged before")));
}

}  // namespace leveret::server::stomp
