#include "server/frontends/mqtt/outbound.h"

#include <algorithm>
#include <utility>

#include "protocol/mqtt/encoder.h"
#include "server/core/queues/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {
namespace {

// Whether the message is ready in the queue, in memory or in a page.
bool is_ready_in(const queue::MessageQueue& core, MessageSeq seq) {
  queue::MessageQueue::Cursor cursor;
  for (std::size_t level = 0;; ++level) {
    cursor.levels_done = level;
    cursor.after = MessageSeq(seq.value - 1);
    const queue::MessageQueue::Look seen = core.look(&cursor, 1);
    if (seen.page != nullptr && seen.page->alive.contains(seq.value)) return true;
    if (std::ranges::find(seen.entries, seq, &queue::Entry::seq) != seen.entries.end()) return true;
    // A look that finds nothing has gone through all lower priorities, too.
    if (seen.page == nullptr && seen.entries.empty()) return false;
  }
}

}  // namespace

void Outbound::restore(std::uint16_t packet_id, MessageSeq message, MessageSeq marker) {
  QueueHost* host = connection_.subscriptions().session_queue();
  if (host == nullptr) return;
  bool is_queued = is_ready_in(host->core(), message);
  for (std::size_t i = 0; i < waiting_.size(); ++i) is_queued |= waiting_[i].seq == message;
  is_queued = is_queued && reserved_.emplace(message, packet_id).second;
  in_flight_.put(packet_id,
                 {is_queued ? Step::kReserved : Step::kReleasing, host->id(), message, marker});
  if (!is_queued) releases_.push_back({packet_id, need_sync()});
}

// From the queues.

Receiver::Taken Outbound::deliver(const queue::Effect& effect) {
  const QueueId& queue = connection_.subscriptions().session_consumer().queue;
  accept({.message = effect.message,
          .queue = queue,
          .seq = effect.seq,
          .published_at = effect.published_at,
          .redelivered = effect.redelivered,
          .no_ack = effect.no_ack,
          .is_stored = effect.appended});
  return connection_.after_delivery(queue, effect.consumer);
}

void Outbound::accept(Delivery&& delivery) {
  connection_.touch_output();
  if (is_started_ && waiting_.empty() && admit(delivery, false)) return send(delivery);
  waiting_.push_back(std::move(delivery));
  if (is_over_quota()) pause_session(true);
}

bool Outbound::is_over_quota() const {
  return !waiting_.empty() &&
         waiting_.size() - admitted_ + std::max(in_flight_.active(), admitted_) >
             connection_.agreed().send_quota;
}

void Outbound::pause_session(bool paused) {
  if (std::exchange(is_paused_, paused) == paused) return;
  QueueHost* host = connection_.subscriptions().session_queue();
  if (host == nullptr) return;
  const ConsumerId consumer = connection_.subscriptions().session_consumer().id;
  paused ? host->pause(consumer, kPausedByPrefetch) : host->resume(consumer, kPausedByPrefetch);
}

bool Outbound::admit(Delivery& delivery, bool may_publish) {
  if (awaits_permission_) return false;
  const bool is_shared = delivery.group != 0;
  if (is_shared && connection_.subscriptions().find_shared(delivery.group) == nullptr) {
    settle_soon(SettleMail::Kind::kUndeliver, delivery.queue, delivery.seq);
    return delivery.is_settled = true;
  }
  Match match = Match::kUnwanted;
  try {
    match = match_delivery(connection_, &delivery);
  } catch (const PermissionUnknown& unknown) {
    await_permission(unknown);
    return false;
  }
  // An exchange that has begun is completed, whatever has become of its subscription.
  if (!is_shared && !reserved_.empty() && reserved_.contains(delivery.seq) &&
      match != Match::kForbidden && is_topic_key(delivery.key)) {
    match = Match::kWanted;
    delivery.qos = 2;
  }
  const bool is_for_other_members =
      is_shared && (match == Match::kForbidden ||
                    (match == Match::kWanted && !writer_.fits(connection_, delivery)));
  if (match == Match::kWanted && !is_for_other_members) {
    if (delivery.no_ack) delivery.qos = 0;
    return delivery.qos == 0 || take_packet_id(delivery, may_publish);
  }
  if (is_for_other_members) {
    pass_on(delivery, /*may_drop=*/true);
  } else {
    drop(delivery, match);
  }
  return delivery.is_settled = true;
}

bool Outbound::take_packet_id(Delivery& delivery, bool may_publish) {
  if (in_flight_.active() >= connection_.agreed().send_quota || in_flight_.is_exhausted())
    return false;
  const wire::InFlight::Entry entry{Step::kUnsent, delivery.queue, delivery.seq};
  if (delivery.qos == 1) {
    delivery.packet_id = in_flight_.add(entry, /*derive=*/delivery.group == 0);
    return true;
  }
  if (!may_publish) return false;
  if (delivery.group != 0) {
    move_to_session(delivery);
    return delivery.is_settled = true;
  }
  Ledger* ledger = connection_.ledger();
  if (ledger == nullptr && connection_.agreed().is_stored) {
    // Its subscription is gone, or the ledger is still being created.
    const auto has_qos2 = [](const Subscription& one) { return one.options.qos == 2; };
    if (std::ranges::any_of(connection_.subscriptions().all(), has_qos2)) return false;
  }
  const auto reserved = reserved_.extract(delivery.seq);
  delivery.redelivered = !reserved.empty();
  if (reserved.empty()) {
    delivery.packet_id = in_flight_.add(entry, /*derive=*/false);
    if (ledger != nullptr)
      in_flight_.set_marker(delivery.packet_id, ledger->add_sent(delivery.packet_id, delivery.seq));
  } else {
    delivery.packet_id = reserved.mapped();
    in_flight_.advance(delivery.packet_id, Step::kUnsent);
  }
  delivery.sync = need_sync();
  return true;
}

std::uint64_t Outbound::need_sync() {
  if (connection_.ledger() == nullptr) return 0;
  needs_sync_ = true;
  return syncs_requested_ + 1;
}

// Connection::ask_auth_service() would hold the input, which may be waiting for something else.
void Outbound::await_permission(const PermissionUnknown& unknown) {
  awaits_permission_ = true;
  Loop& loop = connection_.loop();
  const auto answered = connection_.if_open(
      [this, learn = unknown.learn, asked_at = loop.now()](std::optional<bool> allowed) {
        if (!allowed.has_value()) return on_missing_answer(asked_at);
        auth_outage_.reset();
        learn(*allowed);
        end_permission_wait();
      });
  loop.part<Users>().services->service_workers.post(
      [&loop, answered, question = unknown.ask, alive = connection_.weak_from_this()] {
        if (alive.expired()) return;
        const std::optional<bool> allowed = question({.thread = Requester::Thread::kService});
        loop.post([answered, allowed](Loop&) { answered(allowed); });
      });
}

// Like the consumers of other protocols, a subscription that this connection was allowed goes on
// until the next recheck. Any other delivery waits for an answer.
void Outbound::on_missing_answer(MonotonicMs asked_at) {
  const std::uint64_t version = connection_.client().rights()->version();
  bool is_extended = false;
  for (Subscription& subscription : connection_.subscriptions().all()) {
    if (subscription.is_allowed)
      is_extended |= std::exchange(subscription.checked_version, version) != version;
  }
  if (is_extended) return end_permission_wait();
  auth_outage_.note_failure(asked_at);
  Loop& loop = connection_.loop();
  loop.call_at(loop.now() + auth_outage_.retry_delay_ms(loop.now()),
               connection_.if_open([this](Loop&) { end_permission_wait(); }));
}

void Outbound::end_permission_wait() {
  awaits_permission_ = false;
  connection_.touch_output();
}

void Outbound::send(const Delivery& delivery) {
  if (delivery.is_settled) return;
  const bool is_written = writer_.write(connection_, delivery);
  if (is_written) {
    ++(delivery.qos == 0 ? sent_without_ack_ : sent_with_ack_);
    if (delivery.redelivered) ++sent_again_;
  }
  if (is_written && delivery.qos > 0) {
    return in_flight_.advance(delivery.packet_id,
                              delivery.qos == 1 ? Step::kAwaitsPuback : Step::kAwaitsPubrec);
  }
  if (delivery.qos > 0) finish(delivery.packet_id);
  if (!is_written) return drop(delivery, Match::kWanted);
  if (!delivery.no_ack) acknowledge(delivery.queue, delivery.seq);
}

// From the client.

void Outbound::on_ack(wire::PacketType type, const wire::Ack& ack) {
  if (type == wire::PacketType::kPubrec) return on_pubrec(ack);
  const wire::InFlight::Entry* entry = in_flight_.find(ack.id);
  const bool is_puback = type == wire::PacketType::kPuback;
  if (entry == nullptr || entry->step != (is_puback ? Step::kAwaitsPuback : Step::kAwaitsPubcomp))
    return;
  if (is_puback) acknowledge(entry->queue, entry->seq);
  ++acked_;
  finish(ack.id);
  connection_.note_settlement(in_flight_.active());
}

void Outbound::on_pubrec(const wire::Ack& ack) {
  const wire::InFlight::Entry* entry = in_flight_.find(ack.id);
  if (entry == nullptr || entry->step == Step::kAwaitsPubcomp) {
    if (is_failure(ack.reason)) return;
    const Reason reason = entry == nullptr ? Reason::kPacketIdNotFound : Reason::kSuccess;
    return wire::write_ack(connection_.output().buffer(), connection_.agreed().version,
                           wire::PacketType::kPubrel, {ack.id, reason});
  }
  // If PUBLISH is still to be repeated, a PUBREL would make the client take it for a new message.
  if (entry->step != Step::kAwaitsPubrec) return;
  acknowledge(entry->queue, entry->seq);
  if (is_failure(ack.reason)) return finish(ack.id);
  in_flight_.advance(ack.id, Step::kReleasing);
  releases_.push_back({ack.id, need_sync()});
}

void Outbound::finish(std::uint16_t packet_id) {
  const MessageSeq marker = in_flight_.find(packet_id)->marker;
  in_flight_.remove(packet_id);
  if (marker != MessageSeq()) connection_.ledger()->remove(marker);
}

// To the queues.

void Outbound::acknowledge(const QueueId& queue, MessageSeq seq) {
  if (queue != connection_.subscriptions().session_consumer().queue)
    return settle_soon(SettleMail::Kind::kAck, queue, seq);
  finished_.push_back(seq);
  connection_.touch_output();
}

void Outbound::drop(const Delivery& delivery, Match match) {
  const bool is_unsubscribed =
      match == Match::kUnmatched && delivery.group == 0 && is_topic_key(delivery.key);
  if (delivery.no_ack) {
    return discard_delivery(
        connection_.loop(), delivery.queue,
        {.intended = match == Match::kUnwanted || is_unsubscribed,
         .because = "the subscriber lacks the permission, or cannot receive such a message"});
  }
  // A dead-letter exchange also gets the messages that UNSUBSCRIBE has left behind.
  const QueueHost* session = connection_.subscriptions().session_queue();
  const bool dead_letters = session != nullptr && session->settings().dead_letter_exchange;
  const bool is_unwanted = match == Match::kUnwanted || (is_unsubscribed && !dead_letters);
  settle_soon(is_unwanted ? SettleMail::Kind::kUnwanted : SettleMail::Kind::kUndeliverable,
              delivery.queue, delivery.seq);
}

void Outbound::settle_soon(SettleMail::Kind kind, const QueueId& queue, MessageSeq seq) {
  connection_.loop().send(queue.loop, SettleMail{kind, queue, {seq}});
}

void Outbound::settle_finished() {
  if (finished_.empty()) return;
  // The queue may deliver more during the call.
  const std::vector<MessageSeq> seqs = std::exchange(finished_, {});
  const QueueId& queue = connection_.subscriptions().session_consumer().queue;
  if (QueueHost* host = queues_of(connection_.loop()).find(queue))
    host->settle(SettleMail::Kind::kAck, seqs);
}

void Outbound::flush() {
  settle_finished();
  while (admitted_ < waiting_.size()) {
    // Admitting may add to the list, which moves its elements.
    Delivery delivery = std::move(waiting_[admitted_]);
    const bool is_admitted = admit(delivery, /*may_publish=*/true);
    waiting_[admitted_] = std::move(delivery);
    if (!is_admitted) break;
    ++admitted_;
  }
  if (std::exchange(needs_sync_, false)) {
    connection_.ledger()->when_stored([this, number = ++syncs_requested_] {
      syncs_done_ = std::max(syncs_done_, number);
      connection_.touch_output();
    });
  }
  while (!releases_.empty() && releases_.front().sync <= syncs_done_) {
    const std::uint16_t packet_id = releases_.pop_front().packet_id;
    in_flight_.advance(packet_id, Step::kAwaitsPubcomp);
    wire::write_ack(connection_.output().buffer(), connection_.agreed().version,
                    wire::PacketType::kPubrel, {packet_id});
  }
  for (; admitted_ > 0 && waiting_.front().sync <= syncs_done_; --admitted_)
    send(waiting_.pop_front());
  review_group_pause();
  if (!is_over_quota()) pause_session(false);
}

void Outbound::release() {
  settle_finished();
  // Losing a connection is normal for a device, so no delivery limit counts it.
  std::map<std::pair<QueueId, SettleMail::Kind>, std::vector<MessageSeq>> returned;
  for (const auto& [packet_id, entry] : in_flight_.entries()) {
    if (entry.step == Step::kAwaitsPuback || entry.step == Step::kAwaitsPubrec)
      returned[{entry.queue, SettleMail::Kind::kRelease}].push_back(entry.seq);
  }
  for (admitted_ = 0; !waiting_.empty();) {
    const Delivery delivery = waiting_.pop_front();
    if (delivery.is_settled) continue;
    if (delivery.no_ack) {
      discard_delivery(connection_.loop(), delivery.queue, kConsumerHasLeft);
    } else {
      returned[{delivery.queue, SettleMail::Kind::kUndeliver}].push_back(delivery.seq);
    }
  }
  for (auto& [where, seqs] : returned) {
    const auto& [queue, kind] = where;
    connection_.loop().tell(queue.loop, SettleMail{kind, queue, std::move(seqs)});
  }
}

void Outbound::report(ChannelState* state) const {
  state->counts[Count::kDeliver] = sent_with_ack_;
  state->counts[Count::kDeliverNoAck] = sent_without_ack_;
  state->counts[Count::kRedeliver] = sent_again_;
  state->counts[Count::kAck] = acked_;
  state->counts[Count::kUnacked] = in_flight_.active();
}

}  // namespace leveret::server::mqtt
