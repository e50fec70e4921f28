#include "queue/store/state_collector.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "protocol/base/assert.h"
#include "queue/store/queue_state.h"

namespace leveret::queue::store {

void StateCollector::begin(std::uint32_t up_to, std::uint64_t rewrite_bytes,
                           std::function<void(State)> then) {
  LEVERET_ASSERT(!collecting_);
  collecting_ = {up_to, rewrite_bytes, std::move(then), false};
}

void StateCollector::proceed(std::uint32_t current_file, std::uint32_t format_limit,
                             RecordBatch* batch) {
  if (!std::exchange(collecting_->left, true) && leave_journal()) return;
  if (held_.append_moving(collecting_->up_to, current_file, batch)) return;
  const auto then = std::move(collecting_->then);
  collecting_.reset();
  then(current_state(format_limit));
}

bool StateCollector::leave_journal() {
  const std::uint32_t up_to = collecting_->up_to;
  const std::uint32_t oldest = queues_.oldest_needed();
  if (oldest == UINT32_MAX || oldest > up_to) return false;
  std::vector<QueueKey> affected;
  std::uint64_t bytes = 0;
  for (const auto& [key, queue] : queues_.durable()) {
    const std::uint64_t own = queue->core().bytes_in_journal(up_to);
    // Pages that could not be written are tried again now, too.
    if (own > 0 || queue->core().has_pages()) affected.push_back(key);
    bytes += own;
  }
  const bool rewrite = bytes < collecting_->rewrite_bytes;
  for (const QueueKey key : affected) {
    queues_.tell(key, [&](MessageQueue& core, Effects* effects) {
      core.leave_journal(up_to, rewrite, effects);
    });
  }
  return true;
}

StateCollector::State StateCollector::current_state(std::uint32_t format_limit) {
  State state;
  std::string payload;
  auto held_seqs = held_.held_seqs();
  for (const auto& [key, queue] : queues_.durable()) {
    const MessageQueue& core = queue->core();
    state.bytes_bound_to_journal += queue->core().bytes_bound_to_journal();
    QueueState one;
    one.queue = key;
    one.last_seq = core.last_seq();
    one.delivered_up_to = core.delivery_mark();
    core.for_each_page([&](const Page& page) {
      if (!page.stored) return;
      Page saved;
      saved.level = page.level;
      saved.top_level = page.top_level;
      saved.implicit_priorities = page.implicit_priorities;
      saved.location = page.location;
      saved.alive = page.alive.common(page.appended);
      // A held message counts only when its record is written.
      const std::set<std::uint64_t>& held = held_seqs[one.queue];
      bool is_exact = true;
      const auto end = held.upper_bound(saved.alive.last());
      for (auto seq = held.lower_bound(saved.alive.first()); seq != end; ++seq) {
        if (saved.alive.erase(*seq)) is_exact = false;
      }
      const std::uint64_t count = saved.alive.size();
      if (count == 0) return;
      saved.body_bytes = is_exact ? page.body_bytes - page.transient_bytes : 0;
      const auto to_wall = [shift = page.location.wall_minus_monotonic](MonotonicMs at) {
        return at == kNever ? kNever : at + shift;
      };
      saved.published_min = to_wall(page.published_min);
      saved.own_expiry_min = to_wall(page.own_expiry_min);
      one.pages.push_back(std::move(saved));
    });
    state.format = std::max(state.format, append_queue_state(one, &payload, format_limit));
    if (payload.size() >= kStateBytes) state.queue_states.push_back(std::exchange(payload, {}));
  }
  if (!payload.empty()) state.queue_states.push_back(std::move(payload));
  state.segment_use = compaction_.measure();
  state.gone = pages_.take_gone();
  state.oldest_needed = std::min(queues_.oldest_needed(), held_.oldest_file());
  return state;
}

}  // namespace leveret::queue::store
