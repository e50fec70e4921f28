#include "tests/sim/bookkeeper.h"

#include <algorithm>
#include <cstddef>

#include "tests/sim/trace.h"

namespace leveret::sim {
namespace {

QueueName name_of(const server::QueueHost& host) {
  return std::stoull(host.identity().name);
}

Copy copy_of(const server::QueueHost& host, const queue::Message& message, std::uint64_t seq) {
  Copy copy;
  copy.id = lineage_of(message).id;
  copy.seq = seq;
  copy.level = std::min<std::size_t>(message.priority(), host.settings().max_priority.value_or(0));
  if (host.settings().group_by) copy.group = message.exchange();
  copy.body_bytes = message.body_size();
  copy.persistent = message.persistent() && host.identity().durable;
  return copy;
}

}  // namespace

void Bookkeeper::offered(server::QueueHost& host, const queue::Message& message) {
  // No effect tells the seq of a message that is not stored before it is delivered.
  if (message.persistent() && host.identity().durable) return;
  ledger_.add(name_of(host), copy_of(host, message, host.core().last_seq() + 1));
}

void Bookkeeper::carries_out(server::QueueHost& host, const queue::Effect& effect) {
  using Kind = queue::Effect::Kind;
  const QueueName queue = name_of(host);
  switch (effect.kind) {
    case Kind::kAppend:
      return appended(host, effect);
    case Kind::kDeliver:
      // The store does not hear of what goes straight to a consumer that never acknowledges.
      if (effect.no_ack && !effect.appended && effect.message->persistent() &&
          host.identity().durable) {
        return;
      }
      return delivered(host, effect);
    case Kind::kSettle:
      return settled(queue, effect);
    case Kind::kDeadLetter:
      return died(queue, effect);
    case Kind::kPageOut:
      return trace("    queue %lu writes page %u", queue, effect.page);
    case Kind::kPageIn:
      return trace("    queue %lu reads page %u", queue, effect.page);
    default:
      return;
  }
}

void Bookkeeper::appended(const server::QueueHost& host, const queue::Effect& effect) {
  const QueueName queue = name_of(host);
  if (effect.rewritten) {
    trace("    queue %lu appends seq %lu again", queue, effect.seq.value);
    return note(Note::Kind::kCount, queue, ledger_.at_seq(queue, effect.seq.value),
                effect.delivery_count);
  }
  const Copy& copy = ledger_.add(queue, copy_of(host, *effect.message, effect.seq.value));
  trace("    queue %lu seq %lu is message %lu", queue, copy.seq, copy.id);
  note(Note::Kind::kPublish, queue, copy);
  const Lineage lineage = lineage_of(*effect.message);
  Copy* parent = ledger_.find(lineage.died_in, lineage.parent);
  if (parent != nullptr && parent->persistent) parent->moved_to.emplace_back(queue, copy.id);
}

void Bookkeeper::delivered(server::QueueHost& host, const queue::Effect& delivery) {
  const QueueName queue = name_of(host);
  trace("    queue %lu delivers seq %lu%s", queue, delivery.seq.value,
        delivery.no_ack ? ", no ack" : "");
  const Id id = lineage_of(*delivery.message).id;
  ledger_.check_delivery(queue, delivery.seq.value, id, delivery.redelivered,
                         host.core().held_deaths().waiting() != nullptr ||
                             host.core().storage().has_pending_settlements());
  ledger_.at(queue, id).live = delivery.no_ack ? Copy::Live::kGone : Copy::Live::kUnacked;
}

void Bookkeeper::settled(QueueName queue, const queue::Effect& effect) {
  trace("    queue %lu settles %u from seq %lu", queue, effect.count, effect.seq.value);
  for (std::uint64_t seq = effect.seq.value; seq < effect.seq.value + effect.count; ++seq) {
    if (!ledger_.knows(queue, seq)) continue;
    Copy& copy = ledger_.at_seq(queue, seq);
    copy.live = Copy::Live::kGone;
    note(Note::Kind::kSettle, queue, copy);
    // The store hears of this settlement of a kept letter only when the letter is durable.
    if (!copy.moved_by_one_record) unwritten_.pop_back();
  }
}

void Bookkeeper::died(QueueName queue, const queue::Effect& effect) {
  trace("    queue %lu dead-letters seq %lu%s", queue, effect.seq.value,
        effect.kept ? ", kept" : "");
  const Lineage lineage = lineage_of(*effect.message);
  Copy* copy = ledger_.find(queue, lineage.id);
  if (copy == nullptr) return;
  copy->live = Copy::Live::kGone;
  if (effect.appended) moving_.emplace_back(queue, copy->id);
  // A letter that dies as it arrives goes on in a record of its own, and its parent stays until
  // that is durable.
  Copy* parent = ledger_.find(lineage.died_in, lineage.parent);
  if (parent != nullptr && copy->publish.stage == Stage::kAsked)
    parent->moved_by_one_record = false;
}

void Bookkeeper::note(Note::Kind kind, QueueName queue, const Copy& copy, std::uint32_t count) {
  const Note note{kind, queue, copy.id, count};
  ledger_.asked(note);
  unwritten_.push_back({note, {queue, copy.seq}});
}

void Bookkeeper::note_moves() {
  std::erase_if(moving_, [this](const auto& dead) {
    const Copy* copy = ledger_.find(dead.first, dead.second);
    if (copy == nullptr) return true;
    if (store_.is_moving({dead.first, copy->seq})) return false;
    note(Note::Kind::kSettle, dead.first, *copy);
    return true;
  });
}

void Bookkeeper::written(queue::store::JournalPosition position) {
  note_moves();
  std::erase_if(unwritten_, [&](const auto& waiting) {
    const auto& [note, place] = waiting;
    if (store_.is_held(place) || (note.kind == Note::Kind::kSettle && store_.is_moving(place))) {
      return false;
    }
    ledger_.written({note}, position);
    return true;
  });
}

}  // namespace leveret::sim
