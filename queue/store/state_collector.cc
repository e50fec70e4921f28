#include "queue/store/state_collector.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "protocol/base/assert.h"
#include "queue/message_queue.h"
#include "queue/store/queue_state.h"

namespace leveret::queue::store {
namespace {

bool has_unstored_page(const MessageQueue& core) {
  bool found = false;
  core.pages().for_each_page([&](const Page& page) { found |= !page.stored; });
  return found;
}

// A held message counts only when its record is written.
Page page_to_save(const Page& page, QueueKey key, const HeldRecords& held) {
  Page saved;
  saved.level = page.level;
  saved.top_level = page.top_level;
  saved.implicit_priorities = page.implicit_priorities;
  saved.location = page.location;
  saved.returns = page.returns;
  saved.alive = page.alive.common(page.appended);
  bool is_exact = !page.unmeasured;
  const auto erase_held = [&](std::uint64_t first, std::uint64_t count) {
    for (const std::uint64_t seq : held.held_seqs({key, first}, count)) {
      if (saved.alive.erase(seq)) is_exact = false;
    }
  };
  // A list has few seqs in a wide range.
  if (page.alive.list().empty()) {
    erase_held(page.alive.first(), page.alive.last() - page.alive.first() + 1);
  } else {
    page.alive.for_each_run(erase_held);
  }
  saved.body_bytes = is_exact ? page.body_bytes - page.transient_bytes : 0;
  const auto to_wall = [shift = page.location.wall_minus_monotonic](MonotonicMs at) {
    return at == kNever ? kNever : at + shift;
  };
  saved.published_min = to_wall(page.published_min);
  saved.own_expiry_min = to_wall(page.own_expiry_min);
  return saved;
}

}  // namespace

void StateCollector::begin(std::uint32_t up_to, std::uint64_t rewrite_bytes,
                           std::function<void(State)> then) {
  LEVERET_ASSERT(!collecting_);
  collecting_ = Collecting{up_to, rewrite_bytes, std::move(then)};
}

// The phases that visit all queues do not wait for pages, or one queue that keeps paging out would
// delay each of their steps.
bool StateCollector::awaits_worker() const {
  if (compaction_.is_copying()) return true;
  const Phase phase = collecting_->phase;
  return phase != Phase::kSearch && phase != Phase::kRecord && pages_.being_written() > 0;
}

void StateCollector::proceed(std::uint32_t current_file, std::uint32_t format_limit,
                             RecordBatch* batch) {
  visited_ = 0;
  while (may_proceed() && visited_ < step_) {
    const Phase phase = collecting_->phase;
    if (phase >= Phase::kLeft && held_.append_moving(collecting_->up_to, current_file, batch))
      return;
    switch (phase) {
      case Phase::kStart:
        start();
        break;
      case Phase::kSearch:
        search();
        break;
      case Phase::kLeave:
        return leave_journal();  // Its records and pages must be written before the next step.
      case Phase::kLeft:
        begin_recording();
        break;
      case Phase::kRecord:
      case Phase::kRecordRest:
        record_queues(format_limit);
        break;
    }
  }
}

template <typename Visit>
bool StateCollector::visit_queues(Visit visit) {
  std::vector<QueueKey>& keys = collecting_->to_visit;
  for (; !keys.empty() && visited_ < step_; keys.pop_back(), ++visited_) {
    if (StoredQueue* queue = queues_.find(keys.back())) visit(keys.back(), queue->core());
  }
  return keys.empty();
}

void StateCollector::enter(Phase phase) {
  collecting_->phase = phase;
  collecting_->to_visit = phase == Phase::kSearch || phase == Phase::kRecord
                              ? queues_.durable_or_paged()
                              : std::exchange(collecting_->for_next_phase, {});
}

void StateCollector::start() {
  const std::uint32_t oldest = queues_.oldest_needed();
  enter(oldest == UINT32_MAX || oldest > collecting_->up_to ? Phase::kLeft : Phase::kSearch);
}

void StateCollector::search() {
  const bool is_complete = visit_queues([this](QueueKey key, MessageQueue& core) {
    if (!is_durable(key)) return;
    const std::uint64_t bytes = core.storage().bytes_in_journal(collecting_->up_to);
    // Pages that could not be written are tried again now, too.
    if (bytes > 0 || has_unstored_page(core)) collecting_->for_next_phase.push_back(key);
    collecting_->leaving_bytes += bytes;
  });
  if (is_complete) enter(Phase::kLeave);
}

void StateCollector::leave_journal() {
  const std::uint64_t bytes = collecting_->leaving_bytes;
  const bool rewrite =
      bytes < collecting_->rewrite_bytes && budget_.has_room(DiskUse::kFreeingRewrite, bytes);
  // The old files then stay until consumers have taken their messages.
  if (!rewrite && !budget_.has_room(DiskUse::kFreeingPages, bytes)) return enter(Phase::kLeft);
  const bool is_complete = visit_queues([&](QueueKey key, MessageQueue&) {
    queues_.tell(key, [&](MessageQueue& core, Effects* effects) {
      core.storage().leave_journal(collecting_->up_to, rewrite, effects);
    });
  });
  if (is_complete) enter(Phase::kLeft);
}

// The files to free are chosen before the first queue is recorded. A page or a journal file that
// becomes unneeded later may still be needed by a queue as it was recorded.
void StateCollector::begin_recording() {
  collecting_->state.gone = pages_.take_gone();
  collecting_->state.oldest_needed = std::min(queues_.oldest_needed(), held_.oldest_file());
  enter(Phase::kRecord);
}

void StateCollector::record_queues(std::uint32_t format_limit) {
  const bool is_complete = visit_queues([&](QueueKey key, MessageQueue& core) {
    // A message that moves from one page to another is in neither until the new one is stored.
    if (pages_.being_written() > 0 && has_unstored_page(core))
      return collecting_->for_next_phase.push_back(key);
    core.pages().for_each_page([this](const Page& page) {
      ++visited_;
      if (page.stored) collecting_->measurement.add(page);
    });
    if (is_durable(key)) record(key, core, format_limit);
  });
  if (!is_complete) return;
  if (collecting_->for_next_phase.empty()) return finish();
  enter(Phase::kRecordRest);
}

void StateCollector::record(QueueKey key, MessageQueue& core, std::uint32_t format_limit) {
  State& state = collecting_->state;
  state.bytes_bound_to_journal += core.storage().bytes_bound_to_journal();
  QueueState one;
  one.queue = key;
  one.last_seq = core.last_seq();
  one.delivered_up_to = core.mark().requested();
  core.pages().for_each_page([&](const Page& page) {
    if (!page.stored) return;
    Page saved = page_to_save(page, key, held_);
    if (saved.alive.size() > 0) one.pages.push_back(std::move(saved));
  });
  std::vector<std::string>& payloads = state.queue_states;
  if (payloads.empty() || payloads.back().size() >= kStateBytes) payloads.emplace_back();
  state.format = std::max(state.format, append_queue_state(one, &payloads.back(), format_limit));
}

void StateCollector::finish() {
  Collecting done = std::move(*collecting_);
  collecting_.reset();
  compaction_.note_measured(done.measurement);
  done.state.segment_use = std::move(done.measurement.use);
  done.then(std::move(done.state));
}

}  // namespace leveret::queue::store
