#include "server/core/queues/publish/commit_share.h"

#include <algorithm>
#include <map>

#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/delayed_message.h"

namespace leveret::server {

void CommitShare::add(Commit::Settlement settlement) {
  has_returns_ |= settlement.kind != SettleKind::kAck;
  settlements_.push_back(std::move(settlement));
}

QueueHost* CommitShare::find_leaving(const Loop& home) const {
  for (const Copy& copy : copies_) {
    QueueHost* host = queues_of(home).find(copy.queue);
    if (host != nullptr && host->is_leaving()) return host;
  }
  return nullptr;
}

bool CommitShare::reserve(Loop& home, const Commit& commit) {
  struct Change {
    std::vector<const queue::Message*> messages;
    queue::Removal removal;
  };
  needs_room_ = false;
  std::map<QueueId, Change> limited;
  for (const Copy& copy : copies_) {
    QueueHost* host = queues_of(home).find(copy.queue);
    if (host != nullptr && host->core().limits().limits_admission())
      limited[copy.queue].messages.push_back(commit.publishes[copy.publish].message.get());
  }
  for (const Commit::Settlement& settlement : settlements_) {
    const auto at = limited.find(settlement.queue);
    if (at == limited.end()) continue;
    const queue::LengthLimits& limits = queues_of(home).find(at->first)->core().limits();
    limits.count_removal(settlement.kind, settlement.seqs, &at->second.removal);
  }
  for (const auto& [id, change] : limited) {
    QueueHost& host = *queues_of(home).find(id);
    EffectsLease effects(home);
    const auto reservation =
        host.core().reserve(change.messages, change.removal, home.now(), effects.get());
    host.execute(*effects);
    if (!reservation) {
      cancel_reservations(home);
      refused_by_ = id;
      return false;
    }
    reservations_.emplace_back(id, *reservation);
  }
  return true;
}

bool CommitShare::check_room(Loop& home, const Commit& commit) {
  if (!reserve(home, commit)) return false;
  needs_room_ = std::ranges::any_of(reservations_, [&](const auto& reservation) {
    return queues_of(home).find(reservation.first)->core().limits().may_refuse();
  });
  if (needs_room_) cancel_reservations(home);
  return true;
}

void CommitShare::cancel_reservations(const Loop& home) {
  for (const auto& [id, reservation] : std::exchange(reservations_, {})) {
    if (QueueHost* host = queues_of(home).find(id))
      host->core().limits().cancel_reservation(reservation);
  }
}

// Otherwise a new message could be dropped as a duplicate of one that the same commit removes.
void CommitShare::release_deduplication_values(const Loop& home) const {
  for (const Commit::Settlement& settlement : settlements_) {
    if (!rule_of(settlement.kind).removes()) continue;
    QueueHost* host = queues_of(home).find(settlement.queue);
    if (host == nullptr) continue;
    for (const MessageSeq seq : settlement.seqs) host->core().release_value(seq);
  }
}

void CommitShare::place(Loop& home, const Commit& commit) {
  for (const auto& [id, reservation] : std::exchange(reservations_, {})) {
    if (QueueHost* host = queues_of(home).find(id))
      host->core().limits().use_reservation(reservation);
  }
  release_deduplication_values(home);
  const bool has_unwritten = std::ranges::any_of(copies_, [&](const Copy& copy) {
    const QueueHost* host = queues_of(home).find(copy.queue);
    return host != nullptr && host->has_unwritten_original();
  });
  held_.reserve(copies_.size());
  // The dead letter of a message that dies at once must follow the commit in the journal.
  queues_of(home).dead_letters().run_after([&] {
    while (has_unplaced()) {
      if (!place_copy(home, commit, &copies_[placed_++]))
        duplicates_ = has_unwritten ? Duplicates::kOfUnwritten : Duplicates::kOfWritten;
    }
  });
}

bool CommitShare::place_copy(Loop& home, const Commit& commit, Copy* copy) {
  const Commit::Publish& publish = commit.publishes[copy->publish];
  QueueHost* host = queues_of(home).find(copy->queue);
  if (host == nullptr) {
    queues_of(home).discard_for_deleted_queue(copy->queue, publish.message);
    return true;
  }
  copy->is_taken = true;
  copy->is_storable = host->core().stores(*publish.message);
  queue::store::OpenRecord record(store_of(home), publish.message);
  if (host->settings().delays) {
    copy->delayed = hold_back(*publish.message, home.wall_ms());
    host->publish_held_unwritten(copy->delayed);
  } else {
    // A consumer without acks would get the message now, and again if a crash repeats the work.
    const bool waits =
        copy->is_storable && host->stream() == nullptr &&
        (!commit.stored_acks.empty() || (publish.claims && publish.claims->has_key_queue()));
    if (waits) host->core().hold_deliveries(true);
    host->publish_reserved(publish.message);
    if (waits) host->on_lease_changed();  // sets the hold to what it was
  }
  bool is_duplicate = false;
  for (const queue::store::MessageTarget& target : record.hold(&is_duplicate))
    copy->target = held_.emplace_back(target);
  return !is_duplicate;
}

void CommitShare::finish(Loop& home, const std::function<void(bool)>& then) {
  store_of(home).release(held_);
  for (const Commit::Settlement& settlement : settlements_) {
    QueueHost* host = queues_of(home).find(settlement.queue);
    if (host == nullptr) continue;
    host->settle(settlement.kind, settlement.seqs, settlement.amendment.get());
  }
  if (!has_returns_) return then(true);
  queues_of(home).dead_letters().when_moved([&store = store_of(home), then] {
    if (store.failed()) return then(false);
    if (!store.waits()) return store.when_durable(then);
    // Some settlements reach the store only when their dead letter is durable.
    store.when_durable(
        [&store, then](bool durable) { durable ? store.when_durable(then) : then(false); });
  });
}

}  // namespace leveret::server
