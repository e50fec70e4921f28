#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "queue/entry.h"
#include "queue/stream/log.h"

// The maintenance of a log: beginning new segments, and compaction.

namespace leveret::queue::stream {

std::uint64_t Log::segment_bytes(const config::QueueSettings& settings) const {
  // The default is RabbitMQ's. It is lowered where the stream could otherwise grow far beyond its
  // size limit.
  const std::int64_t usual = std::clamp<std::int64_t>(
      settings.max_length_bytes.value_or(INT64_MAX) / 8, 1'000'000, 500'000'000);
  // Segments have a minimum size, because each costs two files and a sync.
  constexpr std::int64_t kBytesMin = 1000;
  return std::min(
      static_cast<std::uint64_t>(std::max(settings.segment_bytes.value_or(usual), kBytesMin)),
      shared_.store.options.segment_bytes_max);
}

void Log::drop_segments(std::size_t from, std::size_t to) {
  const auto first = segments_.begin() + static_cast<std::ptrdiff_t>(from);
  const std::vector<Segment> gone(first, first + static_cast<std::ptrdiff_t>(to - from));
  if (gone.empty()) return;
  segments_.erase(first, first + std::ssize(gone));
  for (const Segment& segment : gone) {
    stored_messages_ -= segment.messages;
    stored_bytes_ -= segment.bytes;
  }
  shared_.store.remove(gone);
}

bool Log::is_time_to_roll() const {
  if (write_ || segments_.empty() || segments_.back().messages == 0) return false;
  const std::int64_t age = shared_.clock.wall_ms() - segment_began_ms_;
  if (settings_.max_age_ms && age >= std::max<std::int64_t>(*settings_.max_age_ms / 4, 60'000))
    return true;
  return settings_.key_ttl_ms && age >= *settings_.key_ttl_ms &&
         is_worth_compacting(segments_.size());
}

// A chunk stays open for a while, because larger chunks need fewer syncs. Until then the journal
// keeps the messages safe. The more streams are active, the longer each waits, if memory allows.
bool Log::has_waited_enough() const {
  constexpr MonotonicMs kOpenMinMs = 1500;
  constexpr MonotonicMs kOpenMaxMs = 30'000;
  constexpr MonotonicMs kOpenPerStreamMs = 100;
  const MonotonicMs age = shared_.clock.now_ms() - chunk_opened_at_;
  if (age < kOpenMinMs) return false;
  // The queue's core has a second copy of each message.
  const std::uint64_t memory =
      2 * tail_.back()->items.size() + tail_.back()->count * kMessageOverhead;
  return memory * shared_.open_chunks >= shared_.budget ||
         age >=
             std::min(kOpenMaxMs, kOpenPerStreamMs * static_cast<MonotonicMs>(shared_.open_chunks));
}

void Log::tick() {
  if (write_failed_) start_write();
  if (!write_ && must_free_last()) return roll_now();
  rolls_ = rolls_ || is_time_to_roll() || (write_ && write_->to.bytes > 0 && must_free_last());
  // An idle stream needs an empty chunk to begin a new segment.
  if (rolls_ && tail_.empty()) open_chunk();
  if (tail_.size() > full_chunks_ && (rolls_ || has_waited_enough())) close_chunk();
  end_batch();
  plan_write();
  drop_old();
  split_oldest();
  if (settings_.key_ttl_ms && !shared_.compacting && !is_splitting_ &&
      shared_.clock.now_ms() >= compact_from_)
    begin_compaction();
}

bool Log::is_worth_compacting(std::size_t count) const {
  constexpr std::uint64_t kCheapBytes = 1U << 20;
  std::uint64_t clean = 0;
  std::uint64_t dirty = 0;
  for (std::size_t i = 0; i < count; ++i) {
    if (segments_[i].frontier.end <= clean_end_) {
      clean += segments_[i].bytes;
    } else {
      dirty += segments_[i].bytes;
    }
  }
  return dirty > 0 && 2 * dirty + kCheapBytes >= clean;
}

void Log::begin_compaction() {
  std::size_t count = 0;
  while (count + 1 < segments_.size() &&
         segments_[count].frontier.time_ms <= shared_.clock.wall_ms() - *settings_.key_ttl_ms)
    ++count;
  if (!is_worth_compacting(count)) return;
  compaction_ = std::make_shared<Compaction>(
      shared_.store.disk,
      Compaction::Plan{{segments_.begin(), segments_.begin() + static_cast<std::ptrdiff_t>(count)},
                       clean_end_,
                       settings_.key_header,
                       segment_bytes(),
                       shared_.budget,
                       ++generation_,
                       shared_.store.options.random()});
  shared_.compacting = true;
  continue_compaction();
}

// Each step returns to the loop, so that neither writes nor a shutdown wait for a whole pass.
void Log::continue_compaction() {
  constexpr MonotonicMs kAfterFailureMs = 60'000;
  run_on(
      shared_.store.writer, [pass = compaction_] { return pass->step(); },
      [this](const DiskResult<Compaction::Step>& step) {
        if (!step) {
          shared_.store.options.on_disk_trouble(step.error().what);
          compact_from_ = shared_.clock.now_ms() + kAfterFailureMs;
          return end_compaction();
        }
        report(step->damages);
        if (step->made) replace_with(*step->made);
        if (!step->clean_end) return continue_compaction();
        clean_end_ = *step->clean_end;
        end_compaction();
      });
}

void Log::end_compaction() {
  shared_.store.writer.post([pass = std::move(compaction_)] { pass->abandon(); });
  shared_.compacting = false;
}

void Log::replace_with(const Segment& made) {
  const auto index_of = [this](Offset offset) {
    return std::partition_point(segments_.begin(), segments_.end(),
                                [offset](const Segment& it) { return it.begin < offset; }) -
           segments_.begin();
  };
  drop_segments(static_cast<std::size_t>(index_of(made.begin)),
                static_cast<std::size_t>(index_of(made.frontier.end)));
  segments_.insert(segments_.begin() + index_of(made.begin), made);
  stored_messages_ += made.messages;
  stored_bytes_ += made.bytes;
  shared_.cache.forget(id_);
}

}  // namespace leveret::queue::stream
