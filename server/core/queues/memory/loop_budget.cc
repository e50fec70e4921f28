#include "server/core/queues/memory/loop_budget.h"

#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {

namespace {

bool holds_settlements(QueueHost* host) {
  if (host == nullptr) return false;
  const queue::HeldDeaths::Waiting* held = host->core().held_deaths().waiting();
  return (held != nullptr && held->room == queue::Room::kSoon && held->settled > 0) ||
         host->core().storage().has_pending_amendments();
}

}  // namespace

bool LoopBudget::has_window(bool is_urgent) const {
  loop_.assert_home();
  const Paging& paging = paging_of(loop_);
  const MemoryPlan& plan = paging.plan();
  return !paging.is_store_behind() &&
         !journal_of(loop_).commit_point().store().journal_overflows() &&
         window_bytes_ < (is_urgent ? plan.urgent_moves : plan.moves) / loop_.loops().count();
}

bool LoopBudget::claim(queue::store::DiskUse use, const queue::Message& message) {
  loop_.assert_home();
  // The memory that a move takes besides the message, roughly.
  constexpr std::uint64_t kMoveOverhead = 2048;
  const std::uint64_t bytes = queue::memory_of(message);
  if (!disk_budget_of(loop_).claim(use, bytes)) return false;
  open_.disk_bytes += bytes;
  if (use == queue::store::DiskUse::kPublish) {
    open_.has_publish = true;
    return true;
  }
  open_.has_large_move |=
      use == queue::store::DiskUse::kMove && !disk_budget_of(loop_).is_small(bytes);
  open_.window_bytes += bytes + kMoveOverhead;
  window_bytes_ += bytes + kMoveOverhead;
  return true;
}

queue::Room LoopBudget::claim_dead_letter(const queue::Message& message,
                                          queue::DeadLetterReason reason) {
  loop_.assert_home();
  // A few small letters never wait for the work of others.
  constexpr std::uint64_t kAlwaysBytes = std::uint64_t{64} * 1024;
  const queue::store::DiskBudget& disk = disk_budget_of(loop_);
  if (disk.is_full()) return await_disk(queue::memory_of(message));
  if (window_bytes_ + message.image_size() > kAlwaysBytes &&
      !has_window(reason != queue::DeadLetterReason::kExpired))
    return queue::Room::kSoon;
  if (claim(queue::store::DiskUse::kMove, message)) return queue::Room::kYes;
  return disk.has_room_without_claims(queue::store::DiskUse::kMove, queue::memory_of(message))
             ? queue::Room::kSoon
             : await_disk(queue::memory_of(message));
}

queue::Room LoopBudget::await_disk(std::uint64_t bytes) {
  // Room for a smaller letter comes first, and then all queues try again.
  if (!disk_waits_.empty() && *disk_waits_.begin() <= bytes) return queue::Room::kNoDisk;
  disk_waits_.insert(bytes);
  const Task resume = [this, bytes](Loop&) {
    disk_waits_.erase(bytes);
    for (const QueueId& id : std::exchange(without_disk_, {})) {
      if (QueueHost* host = queues_of(loop_).find(id)) host->on_timer();
    }
  };
  disk_budget_of(loop_).when_room(queue::store::DiskUse::kMove, bytes,
                                  [&loop = loop_, resume] { loop.post(resume); });
  return queue::Room::kNoDisk;
}

bool LoopBudget::claim_rewrite(const queue::Message& message, bool frees_file) {
  loop_.assert_home();
  using enum queue::store::DiskUse;
  return claim(frees_file ? kFreeingRewrite : kMove, message);
}

queue::Room LoopBudget::claim_discard(const queue::Message& message) {
  loop_.assert_home();
  return queues_of(loop_).keeper()->expect(message) ? queue::Room::kYes : queue::Room::kSoon;
}

bool LoopBudget::may_store_return() {
  loop_.assert_home();
  return disk_budget_of(loop_).has_room(queue::store::DiskUse::kReturn, 0);
}

bool LoopBudget::may_store_return_in_page() {
  loop_.assert_home();
  return journal_of(loop_).commit_point().store().journal().allow_format(
      queue::store::kSharedBodyFormat);
}

bool LoopBudget::may_read_ahead(std::uint64_t bytes) const {
  loop_.assert_home();
  return paging_of(loop_).may_read_ahead(bytes);
}

bool LoopBudget::may_store_dead_letters_in_page() {
  loop_.assert_home();
  return journal_of(loop_).commit_point().store().journal().allow_format(
      queue::store::kDeadPageFormat);
}

void LoopBudget::note_settlements(QueueHost& host) {
  loop_.assert_home();
  if (holds_settlements(&host) && !fences_.contains(host.id()))
    fences_[host.id()] = queues_of(loop_).dead_letters().begin_hold();
}

void LoopBudget::note_held(QueueHost& host) {
  loop_.assert_home();
  constexpr std::uint64_t kCrowdedBytes = std::uint64_t{128} * 1024;
  const queue::HeldDeaths::Waiting& held = *host.core().held_deaths().waiting();
  if (held.room == queue::Room::kNoDisk) without_disk_.insert(host.id());
  if (held.room != queue::Room::kSoon) return;
  note_settlements(host);
  // The read resumes such a queue.
  if (held.awaits_page) return;
  if (listed_.insert(host.id()).second) waiting_.push_back(host.id());
  // A client that rejects many messages at once is no reason to hold publishers.
  if (held.last_seq != host.core().last_seq() && held.settled == 0 && held.count > 1 &&
      held.memory() > kCrowdedBytes)
    crowded_.insert(host.id());
}

void LoopBudget::resume_listed() {
  constexpr MonotonicMs kPollMs = 2;
  is_due_ = false;
  for (std::size_t left = waiting_.size(); left > 0 && has_window(/*is_urgent=*/false); --left) {
    const QueueId id = waiting_.front();
    waiting_.pop_front();
    listed_.erase(id);
    crowded_.erase(id);
    const std::uint64_t before = window_bytes_;
    if (QueueHost* host = queues_of(loop_).find(id)) host->on_timer();
    // The others would find no room either.
    if (window_bytes_ == before && listed_.contains(id)) break;
  }
  for (auto at = fences_.begin(); at != fences_.end();) {
    if (holds_settlements(queues_of(loop_).find(at->first))) {
      ++at;
    } else {
      fences_.extract(at++).mapped()();
    }
  }
  if (!waiting_.empty()) poll_.run_by(loop_.now() + kPollMs);
}

void LoopBudget::release_when_durable() {
  const Claims claims = std::exchange(open_, {});
  const auto await_records = [this, claims](Loop&) {
    queues_of(loop_).dead_letters().when_recorded([this, claims] {
      queue::store::QueueStore& store = store_of(loop_);
      if (!store.has_pending() && !store.waits()) return release(claims);
      store.when_durable([this, claims](bool) { release(claims); });
    });
  };
  // A publish to queues of other loops has no record until those have seen it.
  if (claims.has_publish && loop_.loops().count() > 1)
    return round_trip_to_all(loop_, await_records);
  await_records(loop_);
}

void LoopBudget::release(const Claims& claims) {
  if (claims.has_large_move) {
    journal_of(loop_).commit_point().store().release_large_move(claims.disk_bytes);
  } else {
    disk_budget_of(loop_).release(claims.disk_bytes);
  }
  window_bytes_ -= claims.window_bytes;
  is_due_ = !waiting_.empty();
}

bool LoopBudget::has_target_backlog(const QueueHost& target) {
  constexpr std::uint64_t kBacklogBytes = std::uint64_t{1} << 20;
  return target.backlog_bytes() > kBacklogBytes;
}

void LoopBudget::note_target_backlog(const QueueId& source, const QueueId& target) {
  loop_.assert_home();
  QueueHost* host = disk_budget_of(loop_).is_very_short() ? queues_of(loop_).find(source) : nullptr;
  if (host != nullptr && host->core().held_deaths().set_awaits_target(true))
    watch_target(source, target);
}

void LoopBudget::watch_target(const QueueId& source, const QueueId& target) {
  constexpr MonotonicMs kWatchMs = 100;
  const auto question = [target](Loop& home, const Reply<bool>& reply) {
    const QueueHost* host = queues_of(home).find(target);
    reply(home, host != nullptr && has_target_backlog(*host));
  };
  const auto answered = [this, source, target](Loop&, bool has_backlog) {
    QueueHost* host = queues_of(loop_).find(source);
    if (host == nullptr) return;
    if (has_backlog && disk_budget_of(loop_).is_very_short()) return watch_target(source, target);
    host->core().held_deaths().set_awaits_target(false);
    host->on_timer();
  };
  loop_.call_at(loop_.now() + kWatchMs, [target, question, answered](Loop& loop) {
    ask<bool>(loop, target.loop, question, answered);
  });
}

}  // namespace leveret::server
