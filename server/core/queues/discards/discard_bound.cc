#include "server/core/queues/discards/discard_bound.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/core/counters/discard_budget.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"

namespace leveret::server {

void DiscardBound::set_max_bytes(std::uint64_t max_bytes) {
  loop_.assert_home();
  max_bytes_ = max_bytes;
  excess_ = disk_excess_ = tolerated_ = 0;
  queues_of(loop_).for_each([this](const QueueHost& host) {
    if (host.settings().holds_discards) queues_.try_emplace(host.id());
  });
  on_tick();
}

void DiscardBound::note_added(const QueueId& queue, std::uint64_t bytes) {
  loop_.assert_home();
  QueueHost* host = queues_of(loop_).find(queue);
  if (host == nullptr) return;
  queues_[queue] += bytes;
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
  disk_excess_ = static_cast<std::uint64_t>(shortage);
  excess_ = std::max(excess_, disk_excess_);
  free_disk_at_ = loop_.now() + kSpaceReturnsMs;
}

void DiscardBound::recount() {
  bytes_ = tolerated_ = 0;
  std::erase_if(queues_,
                [this](const auto& it) { return queues_of(loop_).find(it.first) == nullptr; });
  for (auto& [id, bytes] : queues_) {
    queue::QueueView view = queues_of(loop_).find(id)->core().view();
    bytes = view.stored_bytes() + view.stored_bytes_of_held();
    bytes_ += bytes;
  }
  const std::uint64_t share = equal_share();
  std::set<QueueId> full;
  for (const auto& [id, bytes] : queues_) {
    if (bytes_ > max_bytes_ && bytes > share && queues_of(loop_).find(id)->counts().ready == 0)
      full.insert(id);
  }
  announce_full_queues(std::move(full));
  // One percent more is evicted, so that the next message does not cause another recount.
  if (bytes_ > max_bytes_) excess_ = std::max(excess_, bytes_ - max_bytes_ + max_bytes_ / 100);
}

void DiscardBound::announce_full_queues(std::set<QueueId> full) {
  if (full.empty() && full_queues_.empty()) return;
  full_queues_ = std::move(full);
  for (std::uint16_t i = 0; i < loop_.loops().count(); ++i) {
    loop_.tell(i, Task([queues = full_queues_](Loop& loop) {
                 if (DiscardKeeper* keeper = queues_of(loop).keeper())
                   keeper->set_full_queues(queues);
               }));
  }
}

std::uint64_t DiscardBound::equal_share() const {
  const auto users = std::ranges::count_if(queues_, [](const auto& it) { return it.second > 0; });
  return max_bytes_ / std::max<std::uint64_t>(static_cast<std::uint64_t>(users), 1);
}

void DiscardBound::proceed() {
  loop_.assert_home();
  constexpr std::uint64_t kOvershootMax = std::uint64_t{8} << 20;
  const auto exceeds = [this](std::uint64_t slack) {
    return max_bytes_ > 0 && bytes_ > max_bytes_ + tolerated_ + slack;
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
  // One percent less, as in recount().
  const std::uint64_t share = equal_share() - equal_share() / 100;
  std::set<std::pair<std::uint64_t, QueueId>, std::greater<>> by_size;
  const auto list = [&](const QueueId& id) {
    const QueueHost* host = queues_of(loop_).find(id);
    if (host != nullptr && host->counts().ready > 0) by_size.emplace(queues_.at(id), id);
  };
  const auto has_candidate = [&] {
    return !by_size.empty() && (disk_excess_ > 0 || by_size.begin()->first > share);
  };
  for (const auto& [id, bytes] : queues_) list(id);
  EffectsLease effects(loop_);
  for (int i = 0; i < kEvictionsPerIteration && excess_ > 0 && has_candidate(); ++i) {
    const QueueId id = by_size.extract(by_size.begin()).value().second;
    QueueHost& host = *queues_of(loop_).find(id);
    // This keeps the first page in memory for a while.
    host.statistics().set_delivered_at(loop_.now());
    const queue::Entry* oldest = host.core().load_oldest(0, effects.get());
    // The page causes a loop iteration when it arrives.
    if (oldest == nullptr) return host.execute(*effects);
    const std::uint64_t bytes = queue::stored_bytes_of(*oldest->message);
    for (std::uint64_t* amount : {&excess_, &disk_excess_, &bytes_, &queues_.at(id)})
      *amount -= std::min(*amount, bytes);
    ++budget_.evicted;
    host.core().remove(queue::Entry(*oldest), effects.get());
    host.execute(*effects);
    list(id);
  }
  if (excess_ > 0 && !has_candidate()) {
    excess_ = disk_excess_ = 0;
    // The rest waits for acks, which the next tick notices.
    tolerated_ = bytes_ - std::min(bytes_, max_bytes_);
  }
  is_due_ = excess_ > 0;
}

}  // namespace leveret::server
