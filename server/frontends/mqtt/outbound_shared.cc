#include <algorithm>
#include <utility>

#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/outbound.h"

// The part of Outbound that concerns shared subscriptions. Their queues may be on any loop.
namespace leveret::server::mqtt {

void Outbound::take_shared(const DeliverMail& mail) {
  accept({.message = mail.message,
          .queue = mail.queue,
          .seq = mail.seq,
          .published_at = connection_.loop().now(),
          .store_key = mail.store_key,
          .group = mail.consumer,
          .returns = mail.delivery_count,
          .redelivered = mail.redelivered,
          .is_stored = mail.store_key != 0});
}

// A QoS 2 message must never go to a second member, so it becomes a message of this session before
// it is sent. One journal record adds it there and removes it from the group's queue.
void Outbound::move_to_session(const Delivery& delivery) {
  QueueHost* host = connection_.subscriptions().session_queue();
  if (host == nullptr)
    return settle_soon(SettleMail::Kind::kUndeliver, delivery.queue, delivery.seq);
  const std::uint32_t id =
      delivery.subscription_ids.empty() ? 0 : delivery.subscription_ids.front();
  const queue::MessageRef copy = addressed_copy(
      *delivery.message, delivery.key, {2, delivery.retain, id}, delivery.message->expiration_ms());
  Loop& loop = connection_.loop();
  queue::store::QueueStore& store = store_of(loop);
  queue::store::OpenRecord record(store, copy);
  if (!host->publish(copy)) return pass_on(delivery, /*may_drop=*/false);
  has_moved_ = true;
  if (delivery.store_key != 0) {
    queue::Effect gone;
    gone.seq = delivery.seq;
    store.settle_with_record(delivery.store_key, gone);
  }
  record.close();
  // The group's queue writes a settlement of its own, which must not be durable before the copy.
  store.when_durable([&loop, queue = delivery.queue, seq = delivery.seq](bool durable) {
    if (durable) loop.send(queue.loop, SettleMail{SettleMail::Kind::kAck, queue, {seq}});
  });
}

// Offers the message to the other members. This member pauses, so that it is not chosen again.
void Outbound::pass_on(const Delivery& delivery, bool may_drop) {
  constexpr std::uint32_t kOffersMax = 10;
  constexpr MonotonicMs kPauseMs = 100;
  const ConsumerId consumer = connection_.subscriptions().find_shared(delivery.group)->consumer->id;
  const auto give_back = [consumer, may_drop, queue = delivery.queue, seq = delivery.seq,
                          returns = delivery.returns](Loop& home) {
    QueueHost* host = queues_of(home).find(queue);
    if (host == nullptr) return;
    if (may_drop && (host->counts().consumers < 2 || returns >= kOffersMax))
      return host->settle(SettleMail::Kind::kUndeliverable, {&seq, 1});
    host->pause(consumer, kPausedByOutput);
    host->settle(may_drop ? SettleMail::Kind::kFail : SettleMail::Kind::kUndeliver, {&seq, 1});
    home.call_at(home.now() + kPauseMs, [consumer, queue](Loop& same) {
      if (QueueHost* still = queues_of(same).find(queue)) still->resume(consumer, kPausedByOutput);
    });
  };
  connection_.loop().send(delivery.queue.loop, Task(give_back));
}

// A moved message no longer counts against the prefetch limit of its group. Without this pause, a
// slow member would take the messages of all.
void Outbound::review_group_pause() {
  if (!std::exchange(has_moved_, false) && !groups_paused_) return;
  const QueueHost* host = connection_.subscriptions().session_queue();
  const bool is_behind = host != nullptr && host->counts().ready > 0;
  if (std::exchange(groups_paused_, is_behind) == is_behind) return;
  Loop& loop = connection_.loop();
  for (const Subscription& subscription : connection_.subscriptions().all()) {
    if (!subscription.consumer) continue;
    tell_queue(loop, subscription.consumer->queue,
               [is_behind, id = subscription.consumer->id](QueueHost& group) {
                 is_behind ? group.pause(id, kPausedByPrefetch)
                           : group.resume(id, kPausedByPrefetch);
               });
  }
}

}  // namespace leveret::server::mqtt
