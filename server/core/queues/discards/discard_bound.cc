#include "server/core/queues/discards/discard_bound.h"

#include <algorithm>
#include <utility>

#include "server/core/counters/discard_budget.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"

namespace leveret::server {

void DiscardBound::set_max_bytes(std::uint64_t max_bytes) {
  loop_.assert_home();
  max_bytes_ = max_bytes;
  excess_ = 0;
  queues_of(loop_).for_each([this](const QueueHost& host) {
    if (host.settings().holds_discards) queues_.insert(host.id());
  });
  on_tick();
}

void DiscardBound::note_added(const QueueId& queue, std::uint64_t bytes) {
  loop_.assert_home();
  QueueHost* host = queues_of(loop_).find(queue);
  if (host == nullptr) return;
  queues_.insert(queue);
  bytes_ += bytes;
  paging_of(loop_).note_unconsumed(*host);
}

void DiscardBound::on_tick() {
  constexpr MonotonicMs kBoundTickMs = 500;
  // The space of evicted messages is free only after the store has saved its state.
  constexpr MonotonicMs kSpaceReturnsMs = 3000;
  if (max_bytes_ == 0) return;
  tick_.run_by(loop_.now() + kBoundTickMs);
  recount();
  queue::store::Store& store = journal_of(loop_).commit_point().store();
  // Old messages begin to go before new ones are refused.
  const std::int64_t shortage =
      2 * static_cast<std::int64_t>(store.journal_file_bytes()) - store.budget().spare_bytes();
  // The messages stay if even all their space would not end a disk alarm.
  const bool would_help = std::cmp_greater(bytes_, -store.budget().headroom());
  if (shortage <= 0 || !would_help || loop_.now() < free_disk_at_) return;
  excess_ = std::max(excess_, static_cast<std::uint64_t>(shortage));
  free_disk_at_ = loop_.now() + kSpaceReturnsMs;
}

void DiscardBound::recount() {
  bytes_ = 0;
  bool has_ready = false;
  std::erase_if(queues_, [&](const QueueId& id) {
    QueueHost* host = queues_of(loop_).find(id);
    if (host == nullptr) return true;
    bytes_ += host->core().view().stored_bytes();
    for (const MessageSeq seq : host->core().view().held_seqs()) {
      if (const auto held = host->core().view().look_at_held(seq))
        bytes_ += queue::stored_bytes_of(*held->entry.message);
    }
    has_ready |= host->counts().ready > 0;
    return false;
  });
  budget_.is_full = bytes_ > max_bytes_ && !has_ready;
  // One percent more is evicted, so that the next message does not cause another recount.
  if (bytes_ > max_bytes_) excess_ = std::max(excess_, bytes_ - max_bytes_ + max_bytes_ / 100);
}

void DiscardBound::proceed() {
  loop_.assert_home();
  constexpr std::uint64_t kOvershootMax = std::uint64_t{8} << 20;
  const auto exceeds = [this](std::uint64_t slack) {
    // A full queue waits for acks, which the next tick notices.
    return max_bytes_ > 0 && !budget_.is_full && bytes_ > max_bytes_ + slack;
  };
  is_due_ = false;
  if (excess_ == 0 && exceeds(0)) recount();
  if (excess_ > 0) evict_some();
  is_due_ |= excess_ == 0 && exceeds(0);
  const bool is_behind = exceeds(kOvershootMax);
  if (budget_.is_behind != is_behind) budget_.is_behind = is_behind;
}

void DiscardBound::evict_some() {
  constexpr int kEvictionsPerIteration = 8192;
  std::set<std::pair<MonotonicMs, QueueId>> by_age;
  const auto list = [&by_age](QueueHost* host) {
    if (host != nullptr && host->counts().ready > 0)
      by_age.emplace(host->core().view().oldest_published_at(), host->id());
  };
  for (const QueueId& id : queues_) list(queues_of(loop_).find(id));
  EffectsLease effects(loop_);
  for (int i = 0; i < kEvictionsPerIteration && excess_ > 0 && !by_age.empty(); ++i) {
    const auto [listed_at, id] = *by_age.begin();
    by_age.erase(by_age.begin());
    QueueHost& host = *queues_of(loop_).find(id);
    // This keeps the first page in memory for a while.
    host.statistics().set_delivered_at(loop_.now());
    const queue::Entry* oldest = host.core().load_oldest(0, effects.get());
    // The page causes a loop iteration when it arrives.
    if (oldest == nullptr) return host.execute(*effects);
    if (oldest->published_at <= listed_at) {
      const std::uint64_t bytes = queue::stored_bytes_of(*oldest->message);
      excess_ -= std::min(excess_, bytes);
      bytes_ -= std::min(bytes_, bytes);
      ++budget_.evicted;
      host.core().remove(queue::Entry(*oldest), effects.get());
    }
    host.execute(*effects);
    list(&host);
  }
  if (by_age.empty()) excess_ = 0;
  is_due_ = excess_ > 0;
}

}  // namespace leveret::server
