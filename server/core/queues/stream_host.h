#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>

#include "queue/effects.h"
#include "queue/paging/paged_messages.h"
#include "queue/queue_counts.h"
#include "queue/stream/readers.h"

namespace leveret::server {

class Loop;
class QueueHost;

// Keeps the log of a stream and the stored positions of its consumers.
//
// Messages enter a stream through an ordinary queue core, so publishes, confirms, fan-out and dead
// letters work as for any queue. The log is that core's only consumer: this class appends each
// message to the log, and acknowledges it once a segment file has it. StreamDispatcher delivers
// from the log to clients.
//
// Home loop: that of the QueueHost which owns it.
class StreamHost {
 public:
  // Must run before the core is restored, because it raises restored->last_seq to that of the log.
  StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
             queue::RestoredQueue* restored);

  // Returns the settings for the core. A stream's size limit applies to its log only, because the
  // core must neither drop nor reject messages.
  static config::QueueSettings core_settings(config::QueueSettings settings) {
    if (settings.type == config::QueueType::kStream) settings.max_length_bytes.reset();
    return settings;
  }

  queue::stream::Log& log() { return *log_; }
  queue::stream::Readers& readers() { return readers_; }
  queue::QueueCounts counts() const;
  // The offset that the next published message will get.
  queue::stream::Offset next_offset() const { return log_->frontier().end + not_yet_appended(); }

  // Begins to consume from the core. REQUIRES: the core is restored.
  void start();
  // Executes a kDeliver effect of the core.
  void append(const queue::Effect& delivery);
  // Commits the messages that the log has now, once the journal has made them durable. Each pump
  // of the queue must end with this call.
  void commit_when_durable();
  void apply_settings(const config::QueueSettings& settings);
  // Has the writer thread store the consumers' positions, if they have changed.
  void save_positions();
  // Starts the periodic work: flushing, retention and saving positions. It runs once a second
  // until the stream is idle.
  void schedule_tick();

 private:
  struct SeqRange {
    std::uint64_t begin;
    std::uint64_t end;  // Exclusive.
  };

  StreamHost(Loop& loop, QueueHost& host, const config::QueueSettings& settings,
             queue::stream::StoredStream stored);

  // The number of messages that wait in the core.
  std::uint64_t not_yet_appended() const;
  void schedule_commit();
  // Gives the message back to the core until the other streams of the loop have caught up.
  void await_turn(MessageSeq seq);
  // Acknowledges the messages up to and including `seq`, which are now in segment files.
  void ack_stored(std::uint64_t seq);
  void tick();
  // The writer thread holds a reference to the flag until it has finished a save.
  bool is_saving() const { return save_failed_.use_count() > 1; }

  Loop& loop_;
  QueueHost& host_;
  const std::shared_ptr<queue::stream::Log> log_;
  queue::stream::Readers readers_;
  queue::stream::Positions saved_positions_;

  const std::shared_ptr<std::atomic<bool>> save_failed_ = std::make_shared<std::atomic<bool>>();
  ConsumerId log_consumer_;
  std::deque<SeqRange> unacked_;  // The core's deliveries to the log, oldest first.
  std::uint64_t stored_seq_ = 0;
  std::int64_t wall_minus_monotonic_ = 0;  // In milliseconds.
  bool awaits_turn_ = false;
  bool commit_scheduled_ = false;
  bool tick_scheduled_ = false;
};

// Adds the state that the streams of a loop share. Must be called before HomeQueues is added.
void add_stream_part(Loop& loop, queue::stream::StreamStore& store);
queue::stream::LoopStreams& streams_of(const Loop& loop);

}  // namespace leveret::server
