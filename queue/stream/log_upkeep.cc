#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "queue/stream/log.h"

// When segments begin, are dropped, and are compacted.

namespace leveret::queue::stream {

std::uint64_t Log::segment_bytes() const {
  // RabbitMQ's default, unless the stream could then be far above its limit.
  const std::int64_t usual = std::clamp<std::int64_t>(
      settings_.max_length_bytes.value_or(INT64_MAX) / 8, 1'000'000, 500'000'000);
  // Each costs two files and a sync.
  constexpr std::int64_t kLeast = 1000;
  return std::min(
      static_cast<std::uint64_t>(std::max(settings_.segment_bytes.value_or(usual), kLeast)),
      home_.store.options.segment_bytes_max);
}

void Log::apply_settings(const config::QueueSettings& settings) {
  settings_ = settings;
  chunk_bytes_ = std::min<std::uint64_t>(kChunkBytes, segment_bytes());
  drop_old();
}

// The last one always stays: it knows which offset comes next.
std::size_t Log::segments_to_drop(const config::QueueSettings& settings) const {
  std::size_t count = 0;
  for (std::uint64_t size = stored_bytes_; count + 1 < segments_.size();
       size -= segments_[count++].bytes) {
    const bool too_old = settings.max_age_ms && segments_[count].frontier.time_ms <
                                                    home_.clock.wall_ms() - *settings.max_age_ms;
    if (!too_old && std::cmp_less_equal(size, settings.max_length_bytes.value_or(INT64_MAX))) break;
  }
  return count;
}

std::uint64_t Log::would_drop(const config::QueueSettings& settings) const {
  std::size_t count = segments_to_drop(settings);
  if (settings.max_age_ms && stored_.time_ms < home_.clock.wall_ms() - *settings.max_age_ms)
    count = segments_.size();
  std::uint64_t sum = 0;
  while (count > 0) sum += segments_[--count].messages;
  return sum;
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
  home_.store.remove(gone);
}

void Log::drop_old() {
  if (!compaction_) drop_segments(0, segments_to_drop(settings_));
}

bool Log::is_time_to_roll() const {
  if (write_ || segments_.empty() || segments_.back().messages == 0) return false;
  const std::int64_t age = home_.clock.wall_ms() - segment_began_ms_;
  if (settings_.max_age_ms && age >= std::max<std::int64_t>(*settings_.max_age_ms / 4, 60'000))
    return true;
  return settings_.key_ttl_ms && age >= *settings_.key_ttl_ms &&
         is_worth_compacting(segments_.size());
}

void Log::tick() {
  // The journal has the messages meanwhile, and larger chunks cost fewer syncs.
  constexpr MonotonicMs kChunkOpenMs = 1500;
  if (write_failed_) start_write();
  rolls_ = rolls_ || is_time_to_roll();
  // A chunk without messages lets a stream at rest begin a segment.
  if (rolls_ && tail_.empty())
    tail_.push_back(std::make_shared<Chunk>(Chunk{stored_.end, stored_}));
  if (tail_.size() > full_chunks_ &&
      (rolls_ || home_.clock.now_ms() - chunk_opened_at_ >= kChunkOpenMs))
    close_chunk();
  plan_write();
  drop_old();
  if (settings_.key_ttl_ms && !home_.compacting && home_.clock.now_ms() >= compact_from_)
    begin_compaction();
}

bool Log::is_worth_compacting(std::size_t count) const {
  constexpr std::uint64_t kCheapBytes = 1U << 20;
  std::uint64_t clean = 0;
  std::uint64_t dirty = 0;
  for (std::size_t i = 0; i < count; ++i)
    (segments_[i].frontier.end <= clean_end_ ? clean : dirty) += segments_[i].bytes;
  return dirty > 0 && 2 * dirty + kCheapBytes >= clean;
}

void Log::begin_compaction() {
  std::size_t count = 0;
  while (count + 1 < segments_.size() &&
         segments_[count].frontier.time_ms <= home_.clock.wall_ms() - *settings_.key_ttl_ms)
    ++count;
  if (!is_worth_compacting(count)) return;
  compaction_ = std::make_shared<Compaction>(
      home_.store.disk,
      Compaction::Plan{{segments_.begin(), segments_.begin() + static_cast<std::ptrdiff_t>(count)},
                       clean_end_,
                       settings_.key_header,
                       segment_bytes(),
                       home_.budget,
                       ++generation_,
                       home_.store.options.random()});
  home_.compacting = true;
  continue_compaction();
}

// Each step comes back to the loop, so writes get their turn and a shutdown waits for none.
void Log::continue_compaction() {
  constexpr MonotonicMs kAfterFailureMs = 60'000;
  run_on(
      home_.store.writer, [pass = compaction_] { return pass->step(); },
      [this](const DiskResult<Compaction::Step>& step) {
        if (!step) {
          home_.store.options.on_disk_trouble(step.error().what);
          compact_from_ = home_.clock.now_ms() + kAfterFailureMs;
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
  home_.store.writer.post([pass = std::move(compaction_)] { pass->abandon(); });
  home_.compacting = false;
}

void Log::replace_with(const Segment& made) {
  const auto place = [this](Offset offset) {
    return std::partition_point(segments_.begin(), segments_.end(),
                                [offset](const Segment& it) { return it.begin < offset; }) -
           segments_.begin();
  };
  drop_segments(static_cast<std::size_t>(place(made.begin)),
                static_cast<std::size_t>(place(made.frontier.end)));
  segments_.insert(segments_.begin() + place(made.begin), made);
  stored_messages_ += made.messages;
  stored_bytes_ += made.bytes;
  home_.cache.forget(id_);
}

}  // namespace leveret::queue::stream
