#include "queue/stream/log.h"

#include <algorithm>

namespace leveret::queue::stream {

Log::Log(LoopStreams& shared, std::uint64_t id, std::deque<Segment> segments,
         config::QueueSettings settings, std::function<void(std::uint64_t)> on_stored)
    : shared_(shared),
      id_(id),
      settings_(std::move(settings)),
      on_stored_(std::move(on_stored)),
      chunk_bytes_(std::min<std::uint64_t>(kChunkBytes, segment_bytes())),
      segments_(std::move(segments)) {
  for (const Segment& segment : segments_) {
    stored_ = segment.frontier;
    stored_messages_ += segment.messages;
    stored_bytes_ += segment.bytes;
    // The last compaction pass may have ended within the last segment that it wrote.
    if (segment.generation > 0) clean_end_ = segment.begin;
    generation_ = std::max(generation_, segment.generation);
  }
  committed_ = stored_.end;
  segment_began_ms_ = stored_.time_ms;
}

void Log::append(const Message& message, std::uint64_t seq, std::int64_t time_ms) {
  // An item is at most so many bytes larger than its message.
  constexpr std::size_t kItemBytes = 49;
  if (tail_.size() > full_chunks_ &&
      tail_.back()->items.size() + message.image_size() + kItemBytes > kChunkBytes)
    close_chunk();
  if (tail_.size() == full_chunks_) {
    open_chunk();
    // Only a busy stream is likely to fill the chunk, so the others reserve little.
    tail_.back()->items.reserve(
        std::max(full_chunks_ > 0 ? chunk_bytes_ : 0, message.image_size() + kItemBytes));
  }
  tail_.back()->append(message, seq, time_ms);
  if (tail_.back()->items.size() >= chunk_bytes_) close_chunk();
  if (due_chunks_ < full_chunks_ && has_full_batch()) end_batch();
}

void Log::open_chunk() {
  tail_.push_back(std::make_shared<Chunk>(Chunk{frontier().end, frontier()}));
  chunk_opened_at_ = shared_.clock.now_ms();
  ++shared_.open_chunks;
}

void Log::close_chunk() {
  --shared_.open_chunks;
  const std::uint64_t size = bytes_on_disk(*tail_[full_chunks_]);
  shared_.unwritten_bytes += size;
  batch_bytes_ += size;
  ++full_chunks_;
}

// Each write costs a sync and two thread switches, and neither confirms nor consumers wait for it.
bool Log::has_full_batch() const {
  // The queue's core tracks each message until it is written, which is slower for many.
  constexpr Offset kBatchMessages = 4096;
  // Waiting batches take less than half of the budget, so they alone never throttle publishers.
  // Small segments get small batches, because retention only counts what is written.
  return shared_.unwritten_bytes >= shared_.budget / 2 ||
         batch_bytes_ >= std::min(shared_.budget, segment_bytes()) / 8 ||
         frontier().end - tail_[due_chunks_]->begin >= kBatchMessages;
}

void Log::end_batch() {
  if (due_chunks_ == (write_ ? write_->chunks.size() : 0) && due_chunks_ < full_chunks_)
    write_from_commit_ = tail_[full_chunks_ - 1]->frontier.end;
  due_chunks_ = full_chunks_;
  batch_bytes_ = 0;
}

void Log::commit(Offset end) {
  committed_ = std::max(committed_, end);
  plan_write();
}

std::uint64_t Log::bytes() const {
  std::uint64_t sum = stored_bytes_;
  for (const auto& chunk : tail_) sum += bytes_on_disk(*chunk);
  return sum;
}

void Log::plan_write() {
  if (write_ || due_chunks_ == 0 ||
      committed_ < std::max(write_from_commit_, tail_.front()->frontier.end))
    return;
  const bool begins = segments_.empty() || (segments_.back().begin < stored_.end &&
                                            (rolls_ || segments_.back().bytes >= segment_bytes()));
  write_ = {
      begins ? Segment{id_, stored_.end, 0, shared_.store.options.random()} : segments_.back(), {}};

  std::uint64_t size = 0;
  for (std::size_t i = 0; i < due_chunks_ && tail_[i]->frontier.end <= committed_; ++i) {
    write_->chunks.push_back(tail_[i]);
    size += bytes_on_disk(*tail_[i]);
    if (size >= std::min(kWriteBytes, shared_.budget / 2) ||
        write_->to.bytes + size >= segment_bytes())
      break;
  }
  // The next tick tries again. Until then the journal keeps the messages.
  if (!shared_.store.claim_room(size)) return write_.reset();
  if (write_->to.messages == 0) segment_began_ms_ = tail_.front()->frontier.time_ms;
  rolls_ = false;
  // A busy stream then reuses the same few pages, and displaces nothing else from the cache.
  if (has_consumers_ && size >= shared_.budget / 16 && shared_.clock.now_ms() >= keep_cached_until_)
    write_->cache = PageCache::kDrop;
  start_write(size);
}

void Log::roll_now() {
  rolls_ = false;
  tail_.push_front(std::make_shared<Chunk>(Chunk{stored_.end, stored_}));
  shared_.unwritten_bytes += bytes_on_disk(*tail_.front());
  ++full_chunks_;
  ++due_chunks_;
  write_ = {Segment{id_, stored_.end, 0, shared_.store.options.random()}, {tail_.front()}};
  start_write();
}

void Log::start_write(std::uint64_t claimed) {
  write_failed_ = false;
  run_on(
      shared_.store.writer,
      [&store = shared_.store, write = *write_, claimed,
       frees_space = claimed == 0 && must_free_last()] {
        const auto append = [&] {
          return append_chunks(store.disk, write.to, write.chunks, write.cache);
        };
        DiskResult<Segment> result = frees_space ? store.write_to_free_space(append) : append();
        store.release_room(claimed);
        return result;
      },
      [this](const DiskResult<Segment>& extended) {
        if (extended) return finish_write(*extended);
        write_failed_ = extended.error().no_space();
        shared_.store.report(extended.error());
      });
}

void Log::finish_write(const Segment& extended) {
  const Write done = *std::exchange(write_, std::nullopt);
  const bool is_new_segment = done.to.bytes == 0;
  if (is_new_segment) {
    segments_.push_back(extended);
  } else {
    segments_.back() = extended;
  }
  stored_ = extended.frontier;
  stored_messages_ += extended.messages - done.to.messages;
  stored_bytes_ += extended.bytes - done.to.bytes;
  shared_.unwritten_bytes -= extended.bytes - done.to.bytes;
  full_chunks_ -= done.chunks.size();
  due_chunks_ -= done.chunks.size();
  for (const ChunkRef& chunk : done.chunks) {
    shared_.cache.add(id_, chunk, shared_.budget);
    tail_.pop_front();
  }
  may_have_excess_ = true;
  plan_write();
  drop_old();
  on_stored_(stored_.seq);
}

ChunkRef Log::find(Offset offset) const {
  if (offset < stored_.end) return shared_.cache.find(id_, offset);
  const auto at = std::partition_point(tail_.begin(), tail_.end(), [offset](const auto& chunk) {
    return chunk->frontier.end <= offset;
  });
  return at == tail_.end() ? nullptr : *at;
}

const Segment* Log::segment_for(const Wanted& wanted) const {
  const auto at = std::partition_point(segments_.begin(), segments_.end(), [&](const Segment& it) {
    return wanted.is_beyond(it.frontier);
  });
  return at == segments_.end() ? nullptr : &*at;
}

bool Log::may_read(const Wanted& wanted, const void* cookie) const {
  for (const auto& [begin, gap] : unreadable_) {
    if (gap.contains(wanted.offset)) return false;
  }
  const Segment& segment = *segment_for(wanted);
  return segment.bytes <= segment.messages * kChunkBytes || shared_.has_memory(cookie);
}

void Log::read(const Wanted& wanted, const std::function<void(const ChunksRead*)>& then) {
  read_segment(wanted, [this, then, offset = wanted.offset](const auto& found, const Gap& gap) {
    if (found) return then(&*found);
    if (unreadable_.try_emplace(offset, gap).second)
      on_unreadable_(offset, {found.error(), gap.end - gap.begin});
    then(nullptr);
  });
}

void Log::read_again(Offset gap_begin, store::IfUnreadable if_unreadable,
                     const store::OnReadOutcome& then) {
  const auto pending = rereads_.insert(rereads_.end(), then);
  const auto judge = [=, this](const DiskResult<ChunksRead>& found, const Gap& gap) {
    rereads_.erase(pending);
    if (unreadable_.erase(gap_begin) == 0 || found) return then({});
    if (if_unreadable == store::IfUnreadable::kSkip && !found.error().used_up()) {
      skipped_.push_back(gap);
      return then({.messages = gap.end - gap.begin});
    }
    unreadable_[gap_begin] = gap;
    then({found.error(), gap.end - gap.begin});
  };
  if (destroyed_ || segment_for({gap_begin}) == nullptr) return judge(ChunksRead(), {});
  read_segment({gap_begin}, judge);
}

void Log::read_segment(const Wanted& wanted,
                       const std::function<void(const DiskResult<ChunksRead>&, const Gap&)>& then) {
  constexpr MonotonicMs kKeepCachedMs = 10'000;
  keep_cached_until_ = shared_.clock.now_ms() + kKeepCachedMs;
  const Segment segment = *segment_for(wanted);
  const auto claim = std::make_shared<MemoryClaim>(MemoryPool::kBudget,
                                                   2 * segment.bytes / (segment.messages + 1));
  const auto gap = std::make_shared<Gap>();
  run_on(
      shared_.store.reader,
      [&disk = shared_.store.disk, segment, wanted, gap] {
        return read_chunks(disk, segment, wanted, Unreadable::kIsError, gap.get());
      },
      [this, wanted, then, claim, gap, segment](const DiskResult<ChunksRead>& found) {
        const auto continue_at = [&then](Offset from) { then(ChunksRead{{}, from, {}}, {}); };
        // Retention or compaction may have removed or shortened the file during the read.
        if (const Segment* now = segment_for(wanted);
            now == nullptr || now->salt != segment.salt || now->bytes < segment.bytes)
          return continue_at(0);
        if (found) {
          report(found->damages);
          for (const ChunkRef& chunk : found->chunks) shared_.cache.add(id_, chunk, shared_.budget);
          return then(found, {});
        }
        if (wanted.offset < gap->begin) return continue_at(gap->begin);
        for (const Gap& skipped : skipped_) {
          if (skipped.contains(wanted.offset)) return continue_at(std::min(skipped.end, gap->end));
          if (skipped.begin > wanted.offset) gap->end = std::min(gap->end, skipped.begin);
        }
        then(found, {wanted.offset, gap->end});
      });
}

void Log::report(const std::vector<Damage>& damages) {
  for (const Damage& it : damages) {
    if (last_damage_ == std::pair(it.file, it.offset)) continue;
    last_damage_ = {it.file, it.offset};
    shared_.store.options.on_damage(it);
  }
}

void Log::destroy() {
  shared_.open_chunks -= tail_.size() - full_chunks_;
  for (std::size_t i = 0; i < full_chunks_; ++i)
    shared_.unwritten_bytes -= bytes_on_disk(*tail_[i]);
  if (compaction_ || is_splitting_) {
    if (compaction_) end_compaction();
    // The step that is running may add a segment of which this log never learns.
    shared_.store.find_and_remove({id_});
  } else {
    std::vector<Segment> segments(segments_.begin(), segments_.end());
    if (write_) segments.push_back(write_->to);
    shared_.store.remove_stream(id_, std::move(segments));
  }
  shared_.cache.forget(id_);
  destroyed_ = true;
  for (const auto& then : rereads_) shared_.post([then] { then({}); });
}

}  // namespace leveret::queue::stream
