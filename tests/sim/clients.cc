#include "tests/sim/clients.h"

#include <optional>
#include <string>

#include "server/core/durability/turn_journal.h"
#include "tests/sim/life.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

using Settlement = server::SettleKind;

void Clients::consume(std::size_t loop, bool no_ack, std::uint16_t prefetch,
                      std::string_view rule) {
  server::Consumer consumer;
  // Mail finds these clients by the connection.
  consumer.to.connection = ConnectionId(name_);
  consumer.to.loop = static_cast<std::uint16_t>(loop);
  consumer.terms = {.no_ack = no_ack, .prefetch = prefetch};
  if (!rule.empty())
    consumer.arguments = protocol::FieldTableBuilder().string("x-rule", rule).take();
  consumers_.push_back(host_.consume(consumer, loop == host_.id().loop ? this : nullptr, 0).id);
}

void Clients::cancel(std::size_t index) {
  host_.cancel(consumers_[index]);
  consumers_.erase(consumers_.begin() + static_cast<std::ptrdiff_t>(index));
}

server::Receiver::Taken Clients::deliver(const queue::Effect& delivery) {
  life_.output(host_.id().loop)
      .push_back({name_, lineage_of(*delivery.message).id, delivery.seq.value, delivery.no_ack});
  return Taken::kYes;
}

void Clients::get(bool no_ack) {
  const auto answer = [this, no_ack](const std::optional<queue::Got>& got, const auto*) {
    if (!got) return;
    queue::Effect delivery;
    delivery.seq = got->seq;
    delivery.message = got->message;
    delivery.redelivered = got->redelivered;
    delivery.no_ack = no_ack;
    // The settlement came before this answer; the ledger would have refused a second one.
    if (no_ack && got->appended) {
      life_.ledger().at_seq(name_, got->seq.value).live = Copy::Live::kReady;
    }
    life_.books(host_.id().loop).delivered(host_, delivery);
    deliver(delivery);
  };
  host_.get({no_ack, UINT32_MAX, answer});
}

void Clients::settle(Settlement kind, const std::vector<std::uint64_t>& seqs) {
  std::vector<MessageSeq> given;
  for (const std::uint64_t seq : seqs) {
    given.emplace_back(seq);
    std::erase(held_, seq);
    const bool returns = kind == Settlement::kChannelClosed || kind == Settlement::kNeverSent;
    life_.ledger().at_seq(name_, seq).live = returns ? Copy::Live::kReady : Copy::Live::kGone;
    if (kind == Settlement::kChannelClosed)
      life_.ledger().returned(life_.ledger().at_seq(name_, seq),
                              host_.settings().retry_min_ms.value_or(0));
  }
  host_.settle(kind, given);
}

void Clients::ack_elsewhere(std::size_t loop, std::uint64_t seq) {
  trace("  loop %zu acknowledges seq %lu of queue %lu", loop, seq, name_);
  std::erase(held_, seq);
  server::Loop& here = life_.loop(loop);
  Copy& copy = life_.ledger().at_seq(name_, seq);
  if (copy.persistent) {
    store_of(here).settle_elsewhere(host_.store_key(), MessageSeq(seq));
    life_.books(loop).note(Note::Kind::kSettle, name_, copy);
    copy.settled_elsewhere = true;
  }
  here.send(host_.id().loop, server::SettleMail{Settlement::kAck, host_.id(), {MessageSeq(seq)}});
}

void Clients::purge() {
  // A returned message that waits for its page is still unacked, so the purge leaves it.
  if (!host_.core().storage().has_pending_settlements()) life_.ledger().purge_transient(name_);
  host_.purge([](std::uint64_t) {});
}

void Clients::check_counts() {
  const Ledger& ledger = life_.ledger();
  if (ledger.damaged()) return;
  const queue::QueueCounts counts = host_.counts();
  // No effect tells the ledger that a message has died and waits for disk space.
  if (counts.awaits_disk || counts.is_forwarding) return;
  // Nor that a returned message waits for its page.
  if (host_.core().storage().has_pending_settlements()) return;
  const auto at_least = [&](const char* what, std::uint64_t value, std::uint64_t persistent,
                            std::uint64_t transient) {
    if (value >= persistent && value <= persistent + transient) return;
    throw Violation("queue " + std::to_string(name()) + " counts " + std::to_string(value) + " " +
                    what + ", not " + std::to_string(persistent));
  };
  at_least("ready", counts.ready, ledger.ready(name()), ledger.transient_ready(name()));
  if (ledger.transient_ready(name()) == 0) {
    at_least("bytes", counts.ready_bytes, ledger.ready_bytes(name()), 0);
  }
}

}  // namespace leveret::sim
