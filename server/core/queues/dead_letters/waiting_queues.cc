#include "server/core/queues/dead_letters/waiting_queues.h"

#include "server/core/queues/discards/discards.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"

namespace leveret::server {
namespace {

bool is_at_operator_cap(const QueueHost& target) {
  const auto reaches = [](std::uint64_t amount, std::int64_t cap) {
    return cap >= 0 && std::cmp_greater_equal(amount, cap);
  };
  const queue::QueueCounts counts = target.counts();
  return counts.waiting > 0 &&
         (reaches(counts.ready + counts.dead + counts.waiting,
                  target.settings().operator_max_length) ||
          reaches(counts.ready_bytes + counts.dead_bytes + counts.waiting_bytes,
                  target.settings().operator_max_length_bytes));
}

}  // namespace

bool WaitingQueues::announce(QueueHost& target) {
  const QueueHost* waiting = find(target.id());
  const queue::QueueCounts counts = waiting == nullptr ? queue::QueueCounts() : waiting->counts();
  target.core().limits().set_waiting(counts.ready + counts.dead, counts.ready_bytes,
                                     counts.awaits_disk);
  set_capped(target, is_at_operator_cap(target));
  return counts.ready + counts.dead > 0;
}

void WaitingQueues::set_capped(const QueueHost& target, bool is_capped) {
  const auto line = lines_.find(target.id());
  if (line == lines_.end() || std::exchange(line->second.is_capped, is_capped) == is_capped) return;
  const auto note = [vhost = target.identity().vhost, id = target.id(), is_capped](Loop& loop) {
    auto& by_vhost = queues_of(loop).waiting_queues().capped_;
    if (is_capped) {
      by_vhost[vhost].insert(id);
    } else if (by_vhost[vhost].erase(id); by_vhost[vhost].empty()) {
      by_vhost.erase(vhost);
    }
  };
  for (std::uint16_t i = 0; i < loop_.loops().count(); ++i) loop_.tell(i, Task(note));
}

QueueHost* WaitingQueues::find(const QueueId& target) const {
  const auto at = lines_.find(target);
  const std::optional<QueueId> id = at == lines_.end() ? std::nullopt : at->second.waiting;
  return id ? queues_of(loop_).find(*id) : nullptr;
}

void WaitingQueues::attach(const QueueId& target, std::optional<QueueId> waiting) {
  loop_.assert_home();
  constexpr MonotonicMs kRequestGapMs = 1000;
  is_due_ = has_answer_ = true;
  if (waiting && queues_of(loop_).find(*waiting) != nullptr) targets_[*waiting] = target;
  QueueHost* host = queues_of(loop_).find(target);
  if (host == nullptr) return;
  set_capped(*host, false);
  lines_[target] = {.waiting = waiting, .request_at = loop_.now() + kRequestGapMs};
  if (announce(*host)) occupied_.insert(target);
}

void WaitingQueues::forget(const QueueId& queue) {
  loop_.assert_home();
  const QueueHost* waiting = find(queue);
  if (waiting != nullptr && target_intends(waiting->id(), {DiscardReason::kQueueDeleted}))
    expendable_.insert(waiting->id());
  expendable_.erase(queue);
  set_capped(*queues_of(loop_).find(queue), false);
  lines_.erase(queue);
  occupied_.erase(queue);
  targets_.erase(queue);
}

bool WaitingQueues::prepare(const std::vector<QueueId>& targets, const queue::Message& message) {
  loop_.assert_home();
  if (!create_) return true;
  bool is_ready = true;
  for (const QueueId& id : targets) {
    if (deferred_targets_.contains(id)) is_ready = false;
    const QueueHost* target = queues_of(loop_).find(id);
    if (target == nullptr || !target->would_refuse(message) || find(id) != nullptr) continue;
    Line& line = lines_[id];
    if (loop_.now() < line.request_at) continue;
    if (!std::exchange(line.is_requested, true)) create_(target->identity());
    is_ready = false;
  }
  return is_ready;
}

void WaitingQueues::defer(const std::vector<QueueId>& targets, std::function<void()> again) {
  loop_.assert_home();
  deferred_targets_.insert(targets.begin(), targets.end());
  deferred_.push_back(std::move(again));
}

bool WaitingQueues::publish_unwritten(QueueHost& target, const queue::MessageRef& message) {
  loop_.assert_home();
  const bool must_wait = occupied_.contains(target.id()) || target.would_refuse(*message);
  QueueHost* waiting = must_wait ? find(target.id()) : nullptr;
  if (waiting == nullptr) return target.publish_unwritten(message, /*past_limits=*/true);
  const bool accepted = waiting->publish_held_unwritten(message);
  announce(target);
  if (occupied_.insert(target.id()).second) is_due_ = true;
  return accepted;
}

void WaitingQueues::admit_all() {
  is_due_ = false;
  if (std::exchange(has_answer_, false)) {
    deferred_targets_.clear();
    for (const auto& again : std::exchange(deferred_, {})) again();
  }
  for (auto at = occupied_.begin(); at != occupied_.end();) {
    QueueHost& target = *queues_of(loop_).find(*at);
    QueueHost* waiting = find(*at);
    if (waiting != nullptr) admit_batch(lines_.at(*at), *waiting, target);
    at = announce(target) ? std::next(at) : occupied_.erase(at);
  }
}

// The target delivers a batch only when it is durable, so a second one would just pile up there.
void WaitingQueues::admit_batch(Line& line, QueueHost& waiting, QueueHost& target) {
  constexpr std::uint64_t kBatchBytes = std::uint64_t{512} * 1024;
  if (line.is_moving || target.is_leaving() || queues_of(loop_).is_frozen()) return;
  std::uint64_t bytes = 0;
  while (bytes < kBatchBytes) {
    const std::uint64_t moved = admit_first(line, waiting, target);
    if (moved == 0) break;
    bytes += moved;
  }
  if (bytes == 0) return;
  line.is_moving = true;
  queues_of(loop_).dead_letters().when_gone(waiting.store_key(), [this, id = target.id()] {
    if (const auto at = lines_.find(id); at != lines_.end()) at->second.is_moving = false;
    is_due_ = true;
  });
}

std::uint64_t WaitingQueues::admit_first(Line& line, QueueHost& waiting, QueueHost& target) {
  queue::MessageQueue& core = waiting.core();
  if (!target.core().limits().admits_waiting(line.first_bytes) ||
      core.held_deaths().waiting() != nullptr)
    return 0;
  // This keeps the first page in memory for a while.
  waiting.statistics().set_delivered_at(loop_.now());
  EffectsLease effects(loop_);
  const queue::Entry* first =
      core.ready_to_get(loop_.now(), effects.get()) ? core.front() : nullptr;
  line.first_bytes = first == nullptr ? 0 : first->message->body_size();
  std::uint64_t moved = 0;
  if (first != nullptr && target.core().limits().admits_waiting(line.first_bytes)) {
    line.first_bytes = 0;
    if (const auto got = core.get(/*no_ack=*/false, loop_.now(), effects.get())) {
      moved = queue::memory_of(*got->message);
      core.reject(got->seq, effects.get());
    }
  }
  waiting.execute(*effects);
  return moved;
}

std::optional<QueueId> WaitingQueues::target_of(const QueueId& waiting) const {
  loop_.assert_home();
  const auto at = targets_.find(waiting);
  return at == targets_.end() ? std::nullopt : std::optional(at->second);
}

bool WaitingQueues::target_intends(const QueueId& waiting, const Discard& what) const {
  loop_.assert_home();
  const std::optional<QueueId> id = target_of(waiting);
  if (!id) return false;
  const QueueHost* target = queues_of(loop_).find(*id);
  return target == nullptr ? expendable_.contains(waiting)
                           : is_intended(target->identity(), target->settings(), what);
}

}  // namespace leveret::server
