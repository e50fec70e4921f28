#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "protocol/base/clock.h"
#include "server/core/queues/publish/publishing.h"

namespace leveret::server {

// Decides when a connection is read, and how much. No other rule delays a client to save work.
//
// Stock clients write each message by itself. A broker that wakes for each spends nine tenths of
// its time in the kernel, and makes the client pay for the waking. So a connection that streams is
// handled once an interval, and its messages share a turn, a write to each consumer, a write to the
// journal and a sync. The loop stays awake for everybody else.
//
// A connection streams if, over kWatchMs, it has published or settled kStreamRate messages a
// millisecond in many small reads, at least one of them with kInARow messages. A slow client, and
// one that waits for each answer, never does. A client with a small window can look like a stream,
// but slows down when it is batched: so batching ends when the connection falls behind the rate
// that it had before, and is tried ever more rarely.
//
// Three kinds of traffic count as a stream at a lower rate, because the client does not wait for
// it or because it is costly: settlements with work at hand or with spare prefetch, publishes with
// many confirms in flight, and publishes to many queues.
//
// The price: bytes of a stream wait for up to interval(), and by the rounding of timers up to a
// millisecond more. A client may lose a tenth of its rate unnoticed; beyond that each try costs it
// kFirstSlackMs, and tries come down to one in kWatchMostMs.
//
// A publisher whose consumers lag is read in small pieces, so that their acks get a share of the
// loop.
class ReadPace {
 public:
  // The size of a read while consumers lag: at first, and after a few reads.
  static constexpr std::size_t kLagReadMax = std::size_t{16} * 1024;
  static constexpr std::size_t kLagReadMin = 4096;
  // Consumers with a small prefetch limit need the loop every few microseconds.
  static constexpr std::size_t kQuickLagReadMin = 512;
  // A publisher that has had so many confirms in flight does not wait for each one. That is
  // forgotten after kAloneMax publishes in a row that were alone in flight.
  static constexpr std::uint32_t kPipelined = 32;
  static constexpr int kAloneMax = 64;
  static constexpr std::size_t kSmallReadBytes = std::size_t{32} * 1024;
  static constexpr std::int64_t kSmallReadMessages = 64;
  static constexpr MonotonicMs kWatchMs = 40;
  static constexpr std::int64_t kStreamRate = 20;
  static constexpr std::int64_t kInARow = 3;
  // A connection that does next to nothing but settle, and has so many deliveries still to work on,
  // waits for nothing: it streams from this lower rate on.
  static constexpr std::size_t kWorkAtHand = 64;
  static constexpr std::int64_t kUnhurriedRate = 3;
  // A consumer that may get so many more deliveries does not wait for its settlements. It streams
  // from one settlement per interval on.
  static constexpr std::size_t kSparePrefetch = 32;
  // If its spare prefetch lasts long enough, it is read only once in so many intervals.
  static constexpr MonotonicMs kLongIntervals = 4;
  static constexpr int kEarlyReads = 12;
  // How far a batched connection may fall behind: at first, and after it was ahead.
  static constexpr MonotonicMs kFirstSlackMs = 12;
  static constexpr MonotonicMs kSlackMostMs = 60;
  // After so long the connection's own rate is measured anew.
  static constexpr MonotonicMs kBatchMostMs = 2000;
  static constexpr MonotonicMs kWatchMostMs = 2560;

  // `interval`: 0 never batches.
  explicit ReadPace(MonotonicMs interval) : interval_(interval) {}

  bool batches() const { return batches_; }
  MonotonicMs interval() const { return long_interval_ ? kLongIntervals * interval_ : interval_; }
  // The size of the next read, in bytes.
  std::size_t next_read_size(std::size_t most);
  void note_lag(Lag lag) { lag_ = lag; }
  // The connection has published a message.
  void count() { ++messages_; }
  // As count(), for a settlement after which its channel has so many more to settle, and may get
  // `spare` more deliveries.
  void count_settlement(std::size_t unacked, std::size_t spare = 0) {
    ++messages_;
    if (unacked >= kWorkAtHand || spare >= kSparePrefetch) ++watch_.unhurried;
    if (spare < kSparePrefetch) return;
    ++watch_.with_spare;
    watch_.least_spare = std::min(watch_.least_spare, spare);
  }
  // In addition to count(): the publish will get so many outcomes.
  void await_outcomes(std::uint32_t outcomes, Lag lag) {
    if (unconfirmed_ == 0 && pipelined_for_ > 0) --pipelined_for_;
    const bool stays_pipelined = unconfirmed_ > 0 && pipelined_for_ > 0;
    unconfirmed_ += outcomes;
    if (stays_pipelined || unconfirmed_ >= kPipelined) pipelined_for_ = kAloneMax;
    // Batched reads would let the publisher run further ahead of lagging consumers.
    if (pipelined_for_ > 0 && lag == Lag::kNone) note_unhurried();
  }
  bool awaits_outcomes() const { return unconfirmed_ > 0; }
  void note_outcome() {
    // After a failure of the store, an outcome comes before it is counted.
    if (unconfirmed_ > 0) --unconfirmed_;
  }
  // In addition to count(): the publish is worth batching at a lower rate.
  void note_unhurried() { ++watch_.unhurried; }
  // The input was answered, so the client may have waited for it to be read.
  void note_answer() { watch_.answered = true; }
  // After the messages of a read were counted. Reads count as one until the socket is `drained`,
  // since the broker may have cut them short itself. True: batching begins.
  bool note_read(MonotonicMs now, std::size_t bytes, bool drained);
  // In each interval the first packets are still taken as they come, and kept. A sender whose
  // packets are all acknowledged late widens its congestion window (BBR does), and then pays for a
  // packet with each message: Java's client lost a third of its rate. False: that was the last such
  // read.
  bool note_early_read() { return ++early_reads_ < kEarlyReads; }
  // False: early reads would cost more than they save, at fewer than five messages for each.
  bool takes_early_reads() const { return rate_ >= 5 * kEarlyReads; }
  // Once an interval while it batches. False: batching ends.
  bool goes_on(MonotonicMs now);
  void stop(MonotonicMs now);

 private:
  struct Watch {
    std::int64_t reads = 0;
    std::int64_t messages = 0;
    std::size_t bytes = 0;
    std::int64_t unhurried = 0;          // messages that count from kUnhurriedRate on
    std::int64_t with_spare = 0;         // settlements with kSparePrefetch
    std::size_t least_spare = SIZE_MAX;  // of these
    bool answered = false;
    bool several_in_a_row = false;
  };
  bool is_stream(MonotonicMs watched) const;

  const MonotonicMs interval_;
  bool batches_ = false;
  bool long_interval_ = false;
  Lag lag_ = Lag::kNone;  // since the last read
  std::size_t read_size_ = SIZE_MAX / 2;
  std::uint32_t unconfirmed_ = 0;
  int pipelined_for_ = 0;      // publishes; see kAloneMax
  std::int64_t messages_ = 0;  // since the last look at them
  MonotonicMs since_ = 0;      // the watch began, or the batching did
  Watch watch_;                // while it batches: of this interval
  int early_reads_ = 0;        // in this interval
  double rate_ = 0;            // messages a millisecond that it has to keep up
  double paid_until_ = 0;      // the time up to which it has
  MonotonicMs watch_ms_ = kWatchMs;
};

}  // namespace leveret::server
