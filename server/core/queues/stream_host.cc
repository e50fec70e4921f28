#include "server/core/queues/stream_host.h"

#include <algorithm>
#include <functional>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"

namespace leveret::server {
void add_stream_part(Loop& loop, queue::stream::StreamStore& store) {
  loop.add_part<queue::stream::LoopStreams>(
      queue::stream::LoopStreams{store, loop.clock(), [&loop](std::function<void()> task) {
                                   loop.post([job = std::move(task)](Loop&) { job(); });
                                 }});
}

queue::stream::LoopStreams& streams_of(const Loop& loop) {
  return loop.part<queue::stream::LoopStreams>();
}

StreamHost::StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
                       queue::RestoredQueue* restored)
    : StreamHost(loop, host, settings, streams_of(loop).store.take(host.identity().store_id)) {
  restored->last_seq = std::max(restored->last_seq, stored_seq_);
}

StreamHost::StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
                       queue::stream::StoredStream stored)
    : loop_(loop),
      host_(host),
      log_(std::make_shared<queue::stream::Log>(streams_of(loop), host.identity().store_id,
                                                std::move(stored.segments), settings,
                                                std::bind_front(&StreamHost::ack_stored, this))),
      readers_(*log_, stored.positions, host.identity().store_id,
               [this] { queues_of(loop_).mark_dirty(host_); }),
      saved_positions_(stored.positions),
      stored_seq_(log_->frontier().seq) {}

void StreamHost::start() {
  loop_.assert_home();
  log_->on_unreadable([this](queue::stream::Offset offset, const auto& outcome) {
    queues_of(loop_).read_errors().note({.queue = host_.id(), .offset = offset}, outcome);
  });
  log_consumer_ = host_.core().add_consumer({}, loop_.now());
  queues_of(loop_).mark_dirty(host_);
  schedule_tick();
}

void StreamHost::append(const queue::Effect& delivery) {
  loop_.assert_home();
  // Each stream of a fan-out makes its own copy, so they take turns with a large message.
  constexpr std::size_t kLargeBytes = std::size_t{128} * 1024;
  if (delivery.message->image_size() > kLargeBytes && streams_of(loop_).is_behind()) [[unlikely]]
    return await_turn(delivery.seq);
  if (!commit_scheduled_) schedule_commit();
  const std::uint64_t seq = delivery.seq.value;
  if (unacked_.empty() || unacked_.back().end != seq) unacked_.push_back({seq, seq});
  ++unacked_.back().end;
  // After a crash, the journal may replay messages that a segment already has.
  if (seq > stored_seq_)
    log_->append(*delivery.message, seq, delivery.published_at + wall_minus_monotonic_);
  if (log_->is_full()) host_.core().pause_consumer(log_consumer_);
}

void StreamHost::await_turn(MessageSeq seq) {
  host_.core().pause_consumer(log_consumer_);
  host_.core().undeliver(seq);
  schedule_tick();
  if (std::exchange(awaits_turn_, true)) return;
  streams_of(loop_).waiting.emplace_back([&loop = loop_, id = host_.id()] {
    QueueHost* host = queues_of(loop).find(id);
    if (host == nullptr) return;
    host->stream()->awaits_turn_ = false;
    host->core().resume_consumer(host->stream()->log_consumer_);
    queues_of(loop).mark_dirty(*host);
  });
}

// A dirty queue is pumped after this loop iteration's publishes and before its journal write. So
// one wait covers all these messages, and ends with the sync that confirms them.
void StreamHost::schedule_commit() {
  commit_scheduled_ = true;
  // Both clocks are rounded down to milliseconds. Adding 1 keeps a message from seeming too old.
  wall_minus_monotonic_ = loop_.clock().wall_ms() - loop_.clock().now_ms() + 1;
  schedule_tick();
  queues_of(loop_).mark_dirty(host_);
}

void StreamHost::commit_when_durable() {
  loop_.assert_home();
  if (!std::exchange(commit_scheduled_, false)) return;
  log_->set_has_consumers(readers_.size() > 0);
  const auto commit = [&loop = loop_, id = host_.id(), end = log_->frontier().end](bool durable) {
    QueueHost* host = queues_of(loop).find(id);
    if (host == nullptr || !durable) return;
    host->stream()->log_->commit(end);
    host->stream()->readers_.wake();
  };
  store_of(loop_).when_durable(commit);
}

void StreamHost::ack_stored(std::uint64_t seq) {
  constexpr std::size_t kEffectsPerBatch = 64;
  stored_seq_ = seq;
  queue::Effects effects;
  while (!unacked_.empty() && unacked_.front().begin <= seq) {
    SeqRange& oldest = unacked_.front();
    host_.core().ack(MessageSeq(oldest.begin), &effects);
    if (++oldest.begin == oldest.end) unacked_.pop_front();
    if (effects.size() >= kEffectsPerBatch) host_.store_answered(effects);
  }
  if (auto& shared = streams_of(loop_); !shared.waiting.empty() && !shared.is_behind()) {
    for (const auto& resume : std::exchange(shared.waiting, {})) resume();
  }
  host_.core().resume_consumer(log_consumer_);
  host_.store_answered(effects);
}

std::uint64_t StreamHost::not_yet_appended() const {
  const queue::MessageQueue& core = host_.core();
  const std::uint64_t behind = core.last_seq() - log_->frontier().seq;
  return std::min(core.counts().ready, behind);
}

queue::QueueCounts StreamHost::counts() const {
  loop_.assert_home();
  return {.ready = log_->messages() + not_yet_appended(),
          .consumers = readers_.size(),
          .ready_bytes = log_->bytes(),
          .paged = log_->messages() - (log_->frontier().end - log_->stored_end())};
}

void StreamHost::apply_settings(const config::QueueSettings& settings) {
  loop_.assert_home();
  log_->apply_settings(settings);
  schedule_tick();
}

void StreamHost::save_positions() {
  loop_.assert_home();
  if (!save_failed_->exchange(false) && readers_.positions() == saved_positions_) return;
  saved_positions_ = readers_.positions();
  queue::stream::StreamStore& store = streams_of(loop_).store;
  store.writer.post([&store, id = host_.identity().store_id, positions = saved_positions_,
                     failed = save_failed_] {
    const auto error = queue::stream::write_positions(store.disk, id, positions);
    *failed = error.has_value();
    store.report(error);
  });
}

void StreamHost::schedule_tick() {
  loop_.assert_home();
  if (std::exchange(tick_scheduled_, true)) return;
  loop_.call_at(loop_.now() + 1000, [id = host_.id()](Loop& loop) {
    if (QueueHost* host = queues_of(loop).find(id)) host->stream()->tick();
  });
}

void StreamHost::tick() {
  tick_scheduled_ = false;
  log_->tick();
  readers_.wake();
  ack_stored(stored_seq_);
  if (!is_saving()) save_positions();
  if (log_->needs_ticks() || !readers_.idle() || is_saving() || *save_failed_ ||
      readers_.positions() != saved_positions_)
    schedule_tick();
}

}  // namespace leveret::server
