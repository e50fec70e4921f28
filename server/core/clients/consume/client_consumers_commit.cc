#include <algorithm>
#include <utility>

#include "server/core/clients/consume/client_consumers.h"

namespace leveret::server {

namespace {

// Returns the store's key of the queue, or 0 if the message is not stored.
std::uint64_t store_key_of(const Loop& loop, const UnackedDeliveries::Entry& entry) {
  if (entry.queue.loop != loop.index()) return entry.store_key;
  QueueHost* host = queues_of(loop).find(entry.queue);
  return host != nullptr && host->core().stores_unacked(entry.seq) ? host->store_key() : 0;
}

}  // namespace

void ClientConsumers::defer(Deferred settlement) {
  Deferred* last = deferred_.empty() ? nullptr : &deferred_.back();
  if (last == nullptr || last->kind != settlement.kind ||
      last->transaction != settlement.transaction || last->amendment != settlement.amendment)
    return deferred_.push_back(std::move(settlement));
  last->entries.insert(last->entries.end(), settlement.entries.begin(), settlement.entries.end());
}

std::vector<ClientConsumers::Deferred> ClientConsumers::take_deferred(std::uint64_t transaction) {
  std::vector<Deferred> taken;
  for (Deferred& pending : std::exchange(deferred_, {}))
    (pending.transaction == transaction ? taken : deferred_).push_back(std::move(pending));
  return taken;
}

void ClientConsumers::move_deferred_to(Commit* work, std::uint64_t transaction) {
  std::vector<Deferred> taken = take_deferred(transaction);
  if (taken.empty()) return;
  for (Deferred& pending : taken) {
    if (!std::ranges::is_sorted(pending.entries, {}, &Entry::queue))
      std::ranges::stable_sort(pending.entries, {}, &Entry::queue);
    for (const Entry& entry : pending.entries) {
      if (&entry == &pending.entries.front() || work->settlements.back().queue != entry.queue)
        work->settlements.push_back({{pending.kind, entry.queue, {}}, pending.amendment});
      work->settlements.back().seqs.push_back(entry.seq);
      const std::uint64_t key =
          pending.kind == Kind::kAck ? store_key_of(connection_.loop(), entry) : 0;
      if (key != 0) work->stored_acks.push_back({key, entry.seq.value});
    }
  }
  if (!self_) self_ = std::make_shared<ClientConsumers*>(this);
  ++undecided_commits_;
  work->on_decided.emplace_back(
      [channel = std::weak_ptr(self_), all = std::move(taken)](Loop& loop, bool accepted) mutable {
        const auto self = channel.lock();
        if (self) --(*self)->undecided_commits_;
        for (Deferred& pending : all) {
          if (accepted) {
            if (self && pending.kind == Kind::kAck) (*self)->count_acks(pending.entries);
          } else if (self) {
            pending.was_refused = true;
            (*self)->deferred_.push_back(std::move(pending));
          } else {
            settle_deliveries(loop, Kind::kInterrupted, pending.entries);
          }
        }
      });
}

void ClientConsumers::rollback() {
  Entries entries;
  for (const Deferred& pending : std::exchange(deferred_, {}))
    entries.insert(entries.end(), pending.entries.begin(), pending.entries.end());
  unacked_.put_back(std::move(entries));
}

}  // namespace leveret::server
