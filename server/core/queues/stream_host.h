#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "queue/stream/readers.h"
#include "server/core/queues/queue_state.h"

namespace leveret::server {

class Loop;
class QueueHost;
struct Consumer;

// What makes a queue a stream. The queue's core is only the way in, so that publishes, confirms,
// fan-out and dead letters work as for any queue. This is the core's one consumer: it appends each
// message to the log, and acknowledges it when a segment has it. Clients read from the log.
//
// Home loop: its QueueHost's, which owns it.
class StreamHost {
 public:
  // Before the core is restored: raises its seq to that of the log.
  StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
             queue::RestoredQueue* restored);

  // Of the core, which must neither drop nor refuse.
  static config::QueueSettings core_settings(config::QueueSettings settings) {
    if (settings.type == config::QueueType::kStream) settings.max_length_bytes.reset();
    return settings;
  }

  queue::stream::Log& log() { return *log_; }
  queue::stream::Readers& readers() { return readers_; }
  queue::QueueCounts counts() const;
  void report(QueueState* state);

  // Once the core is restored.
  void start();
  // A delivery of the core.
  void take(const queue::Effect& delivery);
  // The error for a consumer that cannot be had.
  std::optional<protocol::AmqpError> check(const Consumer& consumer,
                                           std::uint16_t global_prefetch) const;
  // REQUIRES: check() has passed, or it is the broker itself, which resumes.
  ConsumerId add_reader(const Consumer& consumer, const queue::ConsumerSpec& terms);
  // Tells the log and the diagnosis that the consumer is cancelled for its x-rule.
  void report_costly_filter(const Consumer& consumer);
  void apply_settings(const config::QueueSettings& settings);
  // Has them written if they have changed.
  void save_positions();

 private:
  StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
             queue::stream::StoredStream stored);

  // Messages of the core that the log is still to get.
  std::uint64_t coming() const;
  void await_journal();
  // The core may forget all up to that seq.
  void release(std::uint64_t seq);
  void keep_ticking();
  void tick();

  Loop& loop_;
  QueueHost& host_;
  const std::shared_ptr<queue::stream::Log> log_;
  queue::stream::Readers readers_;
  queue::stream::Positions saved_;
  exchange::CostlyRuleRecord costly_rule_;

  const std::shared_ptr<std::atomic<bool>> save_failed_ = std::make_shared<std::atomic<bool>>();
  ConsumerId intake_;
  std::deque<std::pair<std::uint64_t, std::uint64_t>>
      taken_;  // runs of seqs: first, and behind the last
  std::uint64_t stored_seq_ = 0;
  std::int64_t wall_minus_monotonic_ = 0;
  bool awaits_journal_ = false;
  bool ticking_ = false;
};

// The loop's part that they need; before HomeQueues.
void add_stream_part(Loop& loop, queue::stream::StreamStore& store);
queue::stream::LoopStreams& streams_of(const Loop& loop);

}  // namespace leveret::server
