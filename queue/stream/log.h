#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/arguments.h"
#include "protocol/base/clock.h"
#include "queue/store/read_outcome.h"
#include "queue/stream/chunk_cache.h"
#include "queue/stream/compaction.h"
#include "queue/stream/split.h"
#include "queue/stream/stream_store.h"

namespace leveret::queue::stream {

// The state that the streams of one loop share. It must outlive them.
struct LoopStreams {
  // Whether so much is unwritten that publishers should be throttled.
  bool is_behind() const { return unwritten_bytes > budget; }

  StreamStore& store;
  const Clock& clock;
  // Runs a task on this loop. Any thread may call it.
  std::function<void(std::function<void()>)> post;
  // The memory limit in bytes. It applies separately to the cache, to chunks that wait for the
  // disk, and to the keys of a compaction.
  std::uint64_t budget = 8U << 20;
  std::uint64_t unwritten_bytes = 0;  // The size of the closed chunks that wait for the disk.
  bool compacting = false;            // Only one stream of a loop is compacted at a time.
  ChunkCache cache = {};
  std::uint64_t open_chunks = 0;  // The number of streams that have one.
  // Whether a large message can be read for the consumer with that cookie.
  std::function<bool(const void*)> has_memory = [](const void*) { return true; };
  // The streams that wait with a large message until is_behind() ends.
  std::deque<std::function<void()>> waiting = {};
};

// The messages of one stream: segments on the disk, followed by a tail of chunks in memory. The
// journal keeps each message until its segment is durable. Only the stream's loop may use the log,
// and no function blocks.
class Log : public std::enable_shared_from_this<Log> {
 public:
  // on_stored(seq) is called when the segments have all messages up to and including `seq`.
  Log(LoopStreams& shared, std::uint64_t id, std::deque<Segment> segments,
      config::QueueSettings settings, std::function<void(std::uint64_t)> on_stored);

  void append(const Message& message, std::uint64_t seq, std::int64_t time_ms);
  // Records that the messages before `end` are durable in the journal. Only committed messages are
  // delivered or written to segments, because a crash could give the other offsets to new messages.
  void commit(Offset end);
  // Consumers that keep up are served from memory, so the kernel need not cache what they have had.
  void set_has_consumers(bool any) { has_consumers_ = any; }
  // Whether there is memory for read(), and it is not known to fail. REQUIRES: segment_for() finds
  // a segment.
  bool may_read(const Wanted& wanted, const void* cookie) const;
  // Whether the caller should stop appending until the disk has caught up. If this is true after
  // append(), a write and its on_stored() follow the commit without waiting for a tick.
  bool is_full() const { return shared_.is_behind() && full_chunks_ > 0; }

  Offset begin() const { return segments_.empty() ? 0 : segments_.front().begin; }
  Offset committed() const { return committed_; }
  const Frontier& frontier() const { return tail_.empty() ? stored_ : tail_.back()->frontier; }
  std::uint64_t messages() const { return stored_messages_ + frontier().end - stored_.end; }
  std::uint64_t bytes() const;
  std::size_t segment_count() const { return segments_.size(); }

  // Returns the chunk with that offset, or null if it must be read from the disk. The last chunk of
  // the tail may still grow.
  ChunkRef find(Offset offset) const;
  // Returns the segment to read, or null if the wanted messages are in the tail, which begins at
  // stored_end().
  const Segment* segment_for(const Wanted& wanted) const;
  Offset stored_end() const { return stored_.end; }
  // Reads on a worker thread, and calls `then` on the loop. Its argument is null if the read has
  // failed, and the caller may try again later.
  // REQUIRES: segment_for(wanted) is not null.
  void read(const Wanted& wanted, const std::function<void(const ChunksRead*)>& then);
  // `call` hears of each new gap that a read error leaves, with its first offset. Readers wait
  // there until read_again() succeeds.
  void on_unreadable(std::function<void(Offset, const store::ReadOutcome&)> call) {
    on_unreadable_ = std::move(call);
  }
  // After a skip, readers pass the gap whenever they cannot read it. The file does not change.
  // then() also runs if the stream is deleted first.
  void read_again(Offset gap_begin, store::IfUnreadable if_unreadable,
                  const store::OnReadOutcome& then);

  const config::QueueSettings& settings() const { return settings_; }
  // Deletes whole files at once. The next ticks split a large file that the limits divide.
  void apply_settings(const config::QueueSettings& settings);
  // Returns a function that counts the messages that these settings would remove. That function
  // may block, and any thread may call it while the StreamStore exists.
  std::function<std::uint64_t()> would_drop(const config::QueueSettings& settings) const;
  // Must be called about once a second while needs_ticks() is true.
  void tick();
  bool needs_ticks() const {
    return !tail_.empty() || is_splitting_ || excess() ||
           (stored_messages_ > 0 && (settings_.max_age_ms || settings_.key_ttl_ms));
  }
  // Removes the stream's files. Nothing else may be called afterwards.
  void destroy();

 private:
  struct Write {
    Segment to;
    std::vector<ChunkRef> chunks;
    PageCache cache = PageCache::kKeep;
  };

  // Runs work() on the worker, and passes its result to then() on the loop if this log still
  // exists.
  template <typename Work, typename Then>
  void run_on(store::Worker& worker, Work work, Then then) {
    worker.post([work, then, post = shared_.post, self = weak_from_this()] {
      post([then, self, result = work()] {
        if (const auto log = self.lock(); log && !log->destroyed_) then(result);
      });
    });
  }

  // As read(), with the error.
  void read_segment(const Wanted& wanted,
                    const std::function<void(const DiskResult<ChunksRead>&, const Gap&)>& then);
  void open_chunk();
  void close_chunk();
  // Whether the open chunk should be written although it is not full.
  bool has_waited_enough() const;
  // Whether the closed chunks should be written without waiting for more.
  bool has_full_batch() const;
  // Has all closed chunks written as soon as they are committed.
  void end_batch();
  void plan_write();
  // Begins a new segment without messages, ahead of the tail. REQUIRES: no write is running.
  void roll_now();
  // `claimed`: the bytes that StreamStore::claim_room() has granted for it.
  void start_write(std::uint64_t claimed = 0);
  void finish_write(const Segment& extended);
  void report(const std::vector<Damage>& damages);

  std::uint64_t segment_bytes() const { return segment_bytes(settings_); }
  std::uint64_t segment_bytes(const config::QueueSettings& settings) const;

  // Retention: log_retention.cc.

  bool lowers_age(const config::QueueSettings& settings) const;
  bool is_too_old(const Frontier& frontier, const config::QueueSettings& settings) const;
  // Returns how many of the oldest segments lie completely beyond the retention limits.
  std::size_t segments_to_drop(const config::QueueSettings& settings) const;
  // What a split could free of the oldest segment that stays. Empty: too little.
  std::optional<Excess> excess_in(const Segment& oldest, std::uint64_t stream_bytes,
                                  config::QueueSettings settings) const;
  std::optional<Excess> excess() const;
  // Retention would split or drop the last segment if there were another.
  bool must_free_last() const;
  void drop_old();
  void split_oldest();
  void finish_split(const Split& split);

  // New segments and compaction: log_upkeep.cc.

  // Removes the segments with the indexes [from, to) from the list and from the disk.
  void drop_segments(std::size_t from, std::size_t to);
  bool is_time_to_roll() const;
  // Whether the first `count` segments have enough uncompacted data to justify a pass.
  bool is_worth_compacting(std::size_t count) const;
  void begin_compaction();
  void continue_compaction();
  void end_compaction();
  void replace_with(const Segment& made);

  LoopStreams& shared_;
  const std::uint64_t id_;
  config::QueueSettings settings_;
  const std::function<void(std::uint64_t)> on_stored_;
  std::uint64_t chunk_bytes_ = 0;

  std::deque<Segment> segments_;
  Frontier stored_;
  std::uint64_t stored_messages_ = 0;
  std::uint64_t stored_bytes_ = 0;
  std::deque<std::shared_ptr<Chunk>> tail_;
  // The number of closed chunks in the tail. At most one open chunk follows them.
  std::size_t full_chunks_ = 0;
  // The first so many closed chunks are to be written. The others are the current batch.
  std::size_t due_chunks_ = 0;
  std::uint64_t batch_bytes_ = 0;
  // The next write waits until this offset is committed, so that it takes a complete batch.
  Offset write_from_commit_ = 0;
  Offset committed_ = 0;
  MonotonicMs chunk_opened_at_ = 0;

  std::optional<Write> write_;  // The write that is running, or that has failed.
  bool write_failed_ = false;
  bool has_consumers_ = false;
  MonotonicMs keep_cached_until_ = 0;  // Each read from a segment extends this.
  bool rolls_ = false;                 // The next write begins a new segment.
  // When the last segment got its first message, in milliseconds since 1970.
  std::int64_t segment_began_ms_ = 0;
  bool may_have_excess_ = true;   // False: nothing has changed since the last search for it.
  bool has_lowered_age_ = false;  // The oldest segment has not been split for the new age yet.
  bool is_splitting_ = false;
  std::shared_ptr<Compaction> compaction_;
  MonotonicMs compact_from_ = 0;  // No compaction begins before this time.
  Offset clean_end_ = 0;
  // The generation of the last compaction pass, even if that pass failed.
  std::uint32_t generation_ = 0;
  std::pair<std::string, std::uint64_t> last_damage_;
  std::map<Offset, Gap> unreadable_;         // by the offset that on_unreadable_ was given
  std::list<store::OnReadOutcome> rereads_;  // the callbacks of read_again() that have not run
  std::vector<Gap> skipped_;
  std::function<void(Offset, const store::ReadOutcome&)> on_unreadable_ = [](Offset, const auto&) {
  };
  bool destroyed_ = false;
};

}  // namespace leveret::queue::stream
