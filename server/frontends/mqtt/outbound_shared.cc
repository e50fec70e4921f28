#include <utility>

#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/outbound.h"

// The part of Outbound that concerns shared subscriptions. Their queues may be on any loop.
namespace leveret::server::mqtt {

void Outbound::take_shared(const DeliverMail& mail) {
  accept({.message = mail.message,
          .queue = mail.queue,
          .seq = mail.seq,
          .published_at = mail.published_at,
          .store_key = mail.store_key,
          .group = mail.consumer,
          .returns = mail.delivery_count,
          .plain_returns = mail.plain_returns,
          .redelivered = mail.redelivered,
          .is_stored = mail.store_key != 0});
}

// A QoS 2 message must never go to a second member, so it becomes a message of this session before
// it is sent. One journal record adds it there and removes it from the group's queue.
void Outbound::move_to_session(const Delivery& delivery) {
  const SessionQueue session = connection_.subscriptions().session_queue();
  if (!session)
    return connection_.channel().settle_unsent(SettleKind::kNeverSent, delivery.queue,
                                               delivery.seq);
  const std::uint32_t id =
      delivery.subscription_ids.empty() ? 0 : delivery.subscription_ids.front();
  const queue::MessageRef copy = addressed_copy(
      *delivery.message, delivery.key, {2, delivery.retain, id}, delivery.message->expiration_ms());
  if (!session.move_in(copy, delivery.queue, delivery.seq, delivery.store_key))
    return pass_on(delivery, /*may_drop=*/false);
  has_moved_ = true;
}

void Outbound::pass_on(const Delivery& delivery, bool may_drop) {
  const ClientConsumers& channel = connection_.channel();
  channel.pass_on(*channel.find(delivery.group), delivery.seq, delivery.returns, may_drop);
}

// A moved message no longer counts against the prefetch limit of its group. Without this pause, a
// slow member would take the messages of all.
void Outbound::review_group_pause() {
  if (!std::exchange(has_moved_, false) && !groups_paused_) return;
  const SessionQueue session = connection_.subscriptions().session_queue();
  const bool is_behind = session && session.counts().ready > 0;
  if (std::exchange(groups_paused_, is_behind) == is_behind) return;
  for (const auto& [key, consumer] : connection_.channel().all()) {
    if (key != connection_.subscriptions().session_key())
      connection_.channel().set_paused(*consumer, is_behind);
  }
}

}  // namespace leveret::server::mqtt
