#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/arguments.h"
#include "protocol/base/clock.h"
#include "queue/stream/chunk_cache.h"
#include "queue/stream/compaction.h"
#include "queue/stream/stream_store.h"

namespace leveret::queue::stream {

// What the streams of one loop share. It outlives them.
struct LoopStreams {
  // Publishers should wait for the disk.
  bool is_behind() const { return unwritten_bytes > budget; }

  StreamStore& store;
  const Clock& clock;
  std::function<void(std::function<void()>)> post;  // to this loop, from any thread
  // Bytes for each of: the cache, chunks that wait for the disk, the keys of a compaction.
  std::uint64_t budget = 8U << 20;
  std::uint64_t unwritten_bytes = 0;  // of chunks that are full
  bool compacting = false;            // one at a time does
  ChunkCache cache = {};
};

// The messages of one stream: segments on the disk, and behind them a tail in memory. The journal
// has each message until its segment is durable. Used on its loop alone; nothing here blocks.
class Log : public std::enable_shared_from_this<Log> {
 public:
  // on_stored(seq): the segments have all messages up to that one.
  Log(LoopStreams& home, std::uint64_t id, std::deque<Segment> segments,
      config::QueueSettings settings, std::function<void(std::uint64_t)> on_stored);

  void append(const Message& message, std::uint64_t seq, std::int64_t time_ms);
  // The journal has the messages before that offset for good. Only then are they read or written,
  // since a crash would give their offsets to others.
  void commit(Offset end);
  // The tail has so much that the next messages had better wait.
  bool is_full() const { return home_.is_behind() && full_chunks_ > 0; }

  Offset begin() const { return segments_.empty() ? 0 : segments_.front().begin; }
  Offset committed() const { return committed_; }
  const Frontier& frontier() const { return tail_.empty() ? stored_ : tail_.back()->frontier; }
  std::uint64_t messages() const { return stored_messages_ + frontier().end - stored_.end; }
  std::uint64_t bytes() const;
  std::size_t segment_count() const { return segments_.size(); }

  // The chunk in memory that has the offset; null: it has to be read. The last one still grows.
  ChunkRef find(Offset offset) const;
  // The segment to read; null: what is wanted lies in the tail, from stored_end() on.
  const Segment* segment_for(const Wanted& wanted) const;
  Offset stored_end() const { return stored_.end; }
  // then(null): it has failed, and may be tried later. REQUIRES: segment_for(wanted).
  void read(const Wanted& wanted, const std::function<void(const ChunksRead*)>& then);

  // log_upkeep.cc: what goes, and when.
  void apply_settings(const config::QueueSettings& settings);
  // How many messages would go at once with these.
  std::uint64_t would_drop(const config::QueueSettings& settings) const;
  // To be called about once a second while needs_ticks().
  void tick();
  bool needs_ticks() const {
    return !tail_.empty() ||
           (stored_messages_ > 0 && (settings_.max_age_ms || settings_.key_ttl_ms));
  }
  // Removes its files. Nothing else may be called afterwards.
  void destroy();

 private:
  struct Write {
    Segment to;
    std::vector<ChunkRef> chunks;
  };

  // Runs work() on the worker, and then(its result) on the loop if this log is still there.
  template <typename Work, typename Then>
  void run_on(store::Worker& worker, Work work, Then then) {
    worker.post([work, then, post = home_.post, self = weak_from_this()] {
      post([then, self, result = work()] {
        if (const auto log = self.lock(); log && !log->destroyed_) then(result);
      });
    });
  }

  void close_chunk();
  void plan_write();
  void start_write();
  void finish_write(const Segment& longer);
  void report(const std::vector<Damage>& damages);

  std::uint64_t segment_bytes() const;
  // From the front.
  std::size_t segments_to_drop(const config::QueueSettings& settings) const;
  // Takes those from `from` to before `to` out of the list, and off the disk.
  void drop_segments(std::size_t from, std::size_t to);
  void drop_old();
  bool is_time_to_roll() const;
  // Whether so many of the first segments have enough that is new to pay for a pass.
  bool is_worth_compacting(std::size_t count) const;
  void begin_compaction();
  void continue_compaction();
  void end_compaction();
  void replace_with(const Segment& made);

  LoopStreams& home_;
  const std::uint64_t id_;
  config::QueueSettings settings_;
  const std::function<void(std::uint64_t)> on_stored_;
  std::uint64_t chunk_bytes_ = 0;

  std::deque<Segment> segments_;
  Frontier stored_;
  std::uint64_t stored_messages_ = 0;
  std::uint64_t stored_bytes_ = 0;
  std::deque<std::shared_ptr<Chunk>> tail_;
  std::size_t full_chunks_ = 0;  // of the tail; at most one follows them
  Offset committed_ = 0;
  MonotonicMs chunk_opened_at_ = 0;

  std::optional<Write> write_;  // under way, or failed
  bool write_failed_ = false;
  bool rolls_ = false;                 // the next write begins a segment
  std::int64_t segment_began_ms_ = 0;  // since 1970: when the last one got its first message
  std::shared_ptr<Compaction> compaction_;
  MonotonicMs compact_from_ = 0;  // not before
  Offset clean_end_ = 0;
  std::uint32_t generation_ = 0;  // of the last pass, be it one that has failed
  std::pair<std::string, std::uint64_t> last_damage_;
  bool destroyed_ = false;
};

}  // namespace leveret::queue::stream
