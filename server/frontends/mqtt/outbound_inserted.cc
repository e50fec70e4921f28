#include <algorithm>
#include <memory>
#include <utility>

#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/outbound.h"

// The part of Outbound that inserts messages between those of the session's queue: retained
// messages, and the copies that an earlier connection has left in the ledger.
namespace leveret::server::mqtt {

RetainedFeed& Outbound::retained_feed() {
  if (!feed_) feed_ = std::make_unique<RetainedFeed>(connection_);
  is_direct_ = false;
  return *feed_;
}

SentCopies& Outbound::copies() {
  if (!copies_) copies_ = std::make_unique<SentCopies>(*connection_.ledger(), connection_.loop());
  return *copies_;
}

void Outbound::restore_notes() {
  for (const Ledger::Note& note : connection_.ledger()->take_notes()) {
    if (note.kind() == RetainedFeed::kNoteKind) retained_feed().restore(note);
    if (note.kind() == SentCopies::kNoteKind) copies().restore(note);
  }
  if (!copies_) return;
  for (const SentCopies::Copy& copy : copies_->unsent()) {
    if (copy.qos == 1) in_flight_.put(copy.packet_id, {Step::kReserved});
  }
}

void Outbound::start() {
  if (!copies_) return;
  // A QoS 2 message is not sent before its marker is stored.
  for (const SentCopies::Copy& copy : copies_->unsent()) {
    if (in_flight_.find(copy.packet_id) == nullptr) copies_->remove(copy.packet_id);
  }
}

bool Outbound::admit_inserted(bool is_output_full) {
  while (has_unsent_copies()) {
    if (!has_reached(copies_->unsent().front().position)) return true;
    if (!admit_copy(copies_->unsent().front())) return false;
    copies_->unsent().pop_front();
  }
  while (feed_ && feed_->position() != nullptr && has_reached(*feed_->position())) {
    if (is_output_full) {
      flush_later();
      return false;
    }
    if (!feed_->advance([this](const queue::MessageRef& one) { return admit_retained(one); }))
      return false;
    retry_ms_ = 1;
  }
  return true;
}

bool Outbound::has_reached(const QueuePosition& position) {
  for (std::size_t i = 0; i < waiting_.size(); ++i) {
    if (waiting_[i].group == 0) return position.precedes(waiting_[i]);
  }
  const SessionQueue session = connection_.subscriptions().session_queue();
  if (session && session.counts().ready == 0) return true;
  flush_later();
  return false;
}

// No event says that the output has drained, or that the queue's last messages have expired.
void Outbound::flush_later() {
  constexpr int kRetryMaxMs = 200;
  if (std::exchange(has_timer_, true)) return;
  Loop& loop = connection_.loop();
  loop.call_at(loop.now() + retry_ms_, connection_.if_open([this](Loop&) {
    has_timer_ = false;
    connection_.touch_output();
  }));
  retry_ms_ = static_cast<std::uint8_t>(std::min(retry_ms_ * 2, kRetryMaxMs));
}

bool Outbound::admit_retained(const queue::MessageRef& message) {
  Delivery delivery{.message = message, .published_at = connection_.loop().now()};
  Match match = Match::kUnwanted;
  if (!try_match(delivery, &match)) return false;
  if (match != Match::kWanted) return true;
  if (delivery.qos > 0) {
    if (!has_quota() || in_flight_.is_exhausted() || (copies_ && copies_->is_full())) return false;
    delivery.packet_id = in_flight_.add({}, /*derive=*/false);
    if (Ledger* ledger = connection_.ledger()) {
      if (delivery.qos == 2) {
        in_flight_.set_marker(delivery.packet_id,
                              ledger->add_sent(delivery.packet_id, Ledger::kNeverQueued));
        delivery.sync = need_sync();
      }
      copies().add({message, *feed_->position(), delivery.packet_id, delivery.qos});
      delivery.is_stored = true;
    }
  }
  admitted_.push_back(std::move(delivery));
  return true;
}

bool Outbound::admit_copy(const SentCopies::Copy& copy) {
  const wire::InFlight::Entry* entry = in_flight_.find(copy.packet_id);
  // The queue has still had the message.
  if (entry == nullptr || entry->step != Step::kReserved) return true;
  Delivery delivery{.message = copy.message, .redelivered = true, .packet_id = copy.packet_id};
  Match match = Match::kUnwanted;
  if (!has_quota() || !try_match(delivery, &match)) return false;
  reserved_.erase(entry->seq);
  if (match == Match::kForbidden || !is_topic_key(delivery.key)) {
    copy.qos == 2 ? begin_release(copy.packet_id) : finish(copy.packet_id);
    return true;
  }
  in_flight_.advance(copy.packet_id, Step::kUnsent);
  delivery.qos = copy.qos;
  if (copy.qos == 2) delivery.sync = need_sync();
  admitted_.push_back(std::move(delivery));
  return true;
}

// MQTT-4.3.3-7: a QoS 2 message does not expire once its PUBLISH has been sent.
void Outbound::copy_if_expiring(const Delivery& delivery) {
  const SessionQueue session = connection_.subscriptions().session_queue();
  if (delivery.message->expiration_ms() >= 0 || (session && session.settings().message_ttl_ms))
    copies().add({delivery.message, {delivery.seq}, delivery.packet_id, delivery.qos});
}

void Outbound::send_inserted(const Delivery& delivery) {
  if (!writer_.write(connection_, delivery)) {
    if (delivery.qos > 0) finish(delivery.packet_id);
    // The next message may be waiting for this packet id.
    return connection_.touch_output();
  }
  connection_.channel().counts().add_delivery(
      delivery.qos == 0 ? Count::kDeliverNoAck : Count::kDeliver, delivery.redelivered);
  if (delivery.qos == 0) return;
  in_flight_.advance(delivery.packet_id,
                     delivery.qos == 1 ? Step::kAwaitsPuback : Step::kAwaitsPubrec);
}

}  // namespace leveret::server::mqtt
