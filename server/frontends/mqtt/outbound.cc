#include "server/frontends/mqtt/outbound.h"

#include <algorithm>
#include <utility>

#include "protocol/mqtt/encoder.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {

void Outbound::restore(std::uint16_t packet_id, MessageSeq message, MessageSeq marker) {
  const SessionQueue session = connection_.subscriptions().session_queue();
  if (!session) return;
  // A QoS 1 copy has the id, so a power cut has undone the removal of this marker.
  if (in_flight_.find(packet_id) != nullptr) return connection_.ledger()->remove(marker);
  bool is_queued = session.has_ready(message);
  for (std::size_t i = 0; i < waiting_.size(); ++i) is_queued |= waiting_[i].seq == message;
  is_queued = is_queued && reserved_.emplace(message, packet_id).second;
  const bool repeats = is_queued || (copies_ && copies_->contains(packet_id));
  in_flight_.put(packet_id, {repeats ? Step::kReserved : Step::kReleasing, 0, message, marker});
  if (!repeats) releases_.push_back({packet_id, need_sync()});
}

// From the queues.

Receiver::Taken Outbound::deliver(const QueueId& queue, const queue::Effect& effect) {
  accept({.message = effect.message,
          .queue = queue,
          .seq = effect.seq,
          .published_at = effect.published_at,
          .returns = effect.delivery_count,
          .plain_returns = effect.plain_returns,
          .redelivered = effect.redelivered,
          .no_ack = effect.no_ack,
          .is_stored = effect.appended});
  return connection_.after_delivery(queue, effect.consumer);
}

void Outbound::accept(Delivery&& delivery) {
  connection_.touch_output();
  if (is_direct_ && waiting_.empty() && admit(delivery, false)) return send(delivery);
  waiting_.push_back(std::move(delivery));
  if (is_over_quota()) pause_session(true);
}

bool Outbound::is_over_quota() const {
  return !(waiting_.empty() && admitted_.empty()) &&
         waiting_.size() + std::max(in_flight_.active(), admitted_.size()) >
             connection_.agreed().send_quota;
}

void Outbound::pause_session(bool paused) {
  if (std::exchange(is_paused_, paused) == paused) return;
  if (const ClientConsumer* consumer = connection_.subscriptions().session_consumer())
    connection_.channel().set_paused(*consumer, paused);
}

bool Outbound::try_match(Delivery& delivery, Match* match) {
  return !awaits_permission_ &&
         connection_.try_with_permissions([&] { *match = match_delivery(connection_, &delivery); },
                                          [this] { return await_permission(); });
}

bool Outbound::has_quota() const {
  return in_flight_.active() < connection_.agreed().send_quota;
}

bool Outbound::admit(Delivery& delivery, bool may_publish) {
  const bool is_shared = delivery.group != 0;
  if (is_shared && connection_.channel().find(delivery.group) == nullptr) {
    connection_.channel().settle_unsent(SettleKind::kNeverSent, delivery.queue, delivery.seq);
    return delivery.is_settled = true;
  }
  Match match = Match::kUnwanted;
  if (!try_match(delivery, &match)) return false;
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
  if (!has_quota() || in_flight_.is_exhausted()) return false;
  const wire::InFlight::Entry entry{Step::kUnsent, 0, delivery.seq};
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
    if (ledger != nullptr) {
      in_flight_.set_marker(delivery.packet_id, ledger->add_sent(delivery.packet_id, delivery.seq));
      copy_if_expiring(delivery);
    }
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

// If the service does not answer, a subscription that this connection was allowed goes on until the
// next recheck, like the consumers of other protocols. Any other delivery waits for an answer.
PermissionRetry Outbound::await_permission() {
  awaits_permission_ = true;
  PermissionRetry retry{
      .again = [this] { awaits_permission_ = false; }, .patience_ms = 0, .pause = Pause::kNone};
  const std::uint64_t version = connection_.client().rights()->version();
  const auto can_extend = [version](const Subscription& one) {
    return one.is_allowed && one.checked_version != version;
  };
  if (std::ranges::none_of(connection_.subscriptions().all(), can_extend)) return retry;
  retry.give_up = [this, version] {
    awaits_permission_ = false;
    for (Subscription& one : connection_.subscriptions().all()) {
      if (one.is_allowed) one.checked_version = version;
    }
  };
  return retry;
}

void Outbound::send(const Delivery& delivery) {
  if (delivery.is_settled) return;
  if (!writer_.write(connection_, delivery)) {
    if (delivery.qos > 0) finish(delivery.packet_id);
    return drop(delivery, Match::kWanted);
  }
  const ClientConsumers::Entry entry{
      0, delivery.queue, delivery.seq,
      delivery.group != 0 ? delivery.group : connection_.subscriptions().session_key()};
  const std::uint64_t tag =
      connection_.channel().record(entry, delivery.qos == 0, delivery.redelivered);
  if (delivery.qos > 0) {
    const Step next = delivery.qos == 1 ? Step::kAwaitsPuback : Step::kAwaitsPubrec;
    in_flight_.advance(delivery.packet_id, next).tag = tag;
  } else if (!delivery.no_ack) {
    finished_.push_back(entry);
    connection_.touch_output();
  }
}

// From the client.

void Outbound::on_ack(wire::PacketType type, const wire::Ack& ack) {
  if (type == wire::PacketType::kPubrec) return on_pubrec(ack);
  const wire::InFlight::Entry* entry = in_flight_.find(ack.id);
  const bool is_puback = type == wire::PacketType::kPuback;
  if (entry == nullptr || entry->step != (is_puback ? Step::kAwaitsPuback : Step::kAwaitsPubcomp))
    return;
  if (is_puback && entry->tag != 0) take_acked(entry->tag);
  ++connection_.channel().counts()[Count::kAck];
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
  if (entry->tag != 0) take_acked(entry->tag);
  is_failure(ack.reason) ? finish(ack.id) : begin_release(ack.id);
}

void Outbound::take_acked(std::uint64_t tag) {
  ClientConsumers& channel = connection_.channel();
  if (channel.unacked().take(tag, &finished_))
    channel.counts_by_queue().count(finished_.back().queue, Count::kAck);
}

void Outbound::begin_release(std::uint16_t packet_id) {
  if (copies_) copies_->remove(packet_id);
  in_flight_.advance(packet_id, Step::kReleasing);
  releases_.push_back({packet_id, need_sync()});
}

void Outbound::finish(std::uint16_t packet_id) {
  if (copies_) copies_->remove(packet_id);
  const MessageSeq marker = in_flight_.find(packet_id)->marker;
  in_flight_.remove(packet_id);
  if (marker != MessageSeq()) connection_.ledger()->remove(marker);
}

// To the queues.

void Outbound::drop(const Delivery& delivery, Match match) {
  const bool is_unsubscribed =
      match == Match::kUnmatched && delivery.group == 0 && is_topic_key(delivery.key);
  if (delivery.no_ack) {
    return connection_.channel().discard_unsent(
        delivery.queue,
        {.intended = match == Match::kUnwanted || is_unsubscribed,
         .because = "the subscriber lacks the permission, or cannot receive such a message"});
  }
  // A dead-letter exchange also gets the messages that UNSUBSCRIBE has left behind.
  const SessionQueue session = connection_.subscriptions().session_queue();
  const bool dead_letters = session && session.settings().dead_letter_exchange;
  const bool is_unwanted = match == Match::kUnwanted || (is_unsubscribed && !dead_letters);
  connection_.channel().settle_unsent(
      is_unwanted ? SettleKind::kUnwanted : SettleKind::kUndeliverable, delivery.queue,
      delivery.seq);
}

void Outbound::settle_finished() {
  if (finished_.empty()) return;
  // The queue may deliver more during the call.
  ClientConsumers::Entries entries = std::exchange(finished_, {});
  settle_deliveries(connection_.loop(), SettleKind::kAck, entries);
}

void Outbound::flush(bool is_output_full) {
  settle_finished();
  is_direct_ = false;
  const bool inserts = feed_ || has_unsent_copies();
  while ((!inserts || admit_inserted(is_output_full)) && !waiting_.empty()) {
    // Admitting may add to the list, which moves its elements.
    Delivery delivery = std::move(waiting_.front());
    if (!admit(delivery, /*may_publish=*/true)) {
      waiting_.front() = std::move(delivery);
      break;
    }
    waiting_.pop_front();
    if (feed_ && delivery.group == 0) feed_->note_admitted(delivery);
    admitted_.push_back(std::move(delivery));
  }
  if (feed_) feed_->flush();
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
  while (!admitted_.empty() && admitted_.front().sync <= syncs_done_) {
    const Delivery delivery = admitted_.pop_front();
    delivery.seq == MessageSeq() ? send_inserted(delivery) : send(delivery);
  }
  if (feed_ && feed_->is_done()) feed_.reset();
  if (copies_ && copies_->empty()) copies_.reset();
  is_direct_ = admitted_.empty() && !feed_ && !has_unsent_copies();
  // Many devices get one retained message, and are idle afterwards.
  if (inserts && is_direct_) admitted_.clear();
  review_group_pause();
  if (!is_over_quota()) pause_session(false);
}

void Outbound::release(Connection::LoopSet* loops) {
  settle_finished();
  ClientConsumers::Entries unsent;
  std::vector<AutoAcked> settled;
  while (!admitted_.empty() || !waiting_.empty()) {
    const Delivery delivery = (admitted_.empty() ? waiting_ : admitted_).pop_front();
    if (delivery.is_settled || delivery.seq == MessageSeq()) continue;
    if (delivery.no_ack) {
      settled.push_back(delivery.as_auto_acked());
    } else {
      unsent.push_back({0, delivery.queue, delivery.seq});
    }
  }
  connection_.channel().settle(SettleKind::kNeverSent, unsent);
  give_back(connection_.loop(), std::move(settled));
  // Losing a connection is normal for a device, so no delivery limit counts it.
  connection_.channel().return_all(loops, /*blameless=*/true);
}

}  // namespace leveret::server::mqtt
