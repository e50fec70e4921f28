#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "queue/stream/log.h"

// Retention never deletes a message that the limits allow the stream to keep.

namespace leveret::queue::stream {

void Log::apply_settings(const config::QueueSettings& settings) {
  has_lowered_age_ = lowers_age(settings);
  may_have_excess_ = true;
  settings_ = settings;
  chunk_bytes_ = std::min<std::uint64_t>(kChunkBytes, segment_bytes());
  drop_old();
}

bool Log::lowers_age(const config::QueueSettings& settings) const {
  return settings.max_age_ms &&
         (has_lowered_age_ || *settings.max_age_ms < settings_.max_age_ms.value_or(INT64_MAX));
}

bool Log::is_too_old(const Frontier& frontier, const config::QueueSettings& settings) const {
  return settings.max_age_ms && frontier.time_ms < shared_.clock.wall_ms() - *settings.max_age_ms;
}

// The last segment is never dropped, because it records the next offset.
std::size_t Log::segments_to_drop(const config::QueueSettings& settings) const {
  std::size_t count = 0;
  for (std::uint64_t rest = stored_bytes_; count + 1 < segments_.size(); ++count) {
    rest -= segments_[count].bytes;
    if (!is_too_old(segments_[count].frontier, settings) &&
        std::cmp_less(rest, settings.max_length_bytes.value_or(INT64_MAX)))
      break;
  }
  return count;
}

std::optional<Excess> Log::excess_in(const Segment& oldest, std::uint64_t stream_bytes,
                                     config::QueueSettings settings) const {
  // A chosen file size must not keep a lower limit from ending a disk alarm.
  if (shared_.store.is_disk_low()) settings.segment_bytes.reset();
  // A file that was written under these settings never has that much excess.
  Excess excess{.bytes_min = segment_bytes(settings)};
  const auto limit = static_cast<std::uint64_t>(settings.max_length_bytes.value_or(INT64_MAX));
  excess.bytes = stream_bytes - std::min(stream_bytes, limit);
  // The oldest file nearly always has expired messages, so only a lowered age splits it.
  constexpr std::uint64_t kExpiredBytesMin = 1'000'000;
  if (lowers_age(settings) && oldest.bytes > kExpiredBytesMin) {
    excess.before_ms = shared_.clock.wall_ms() - settings.max_age_ms.value_or(0);
    excess.bytes_min = std::min(excess.bytes_min, std::max(oldest.bytes / 8, kExpiredBytesMin));
    return excess;
  }
  return oldest.chunks > 1 && excess.bytes >= excess.bytes_min ? std::optional(excess)
                                                               : std::nullopt;
}

std::function<std::uint64_t()> Log::would_drop(const config::QueueSettings& settings) const {
  if (is_too_old(frontier(), settings)) return [all = messages()] { return all; };
  const std::size_t count =
      is_too_old(stored_, settings) ? segments_.size() : segments_to_drop(settings);
  std::uint64_t sum = 0;
  std::uint64_t rest = stored_bytes_;
  for (std::size_t i = 0; i < count; ++i) {
    sum += segments_[i].messages;
    rest -= segments_[i].bytes;
  }
  const auto excess =
      count < segments_.size() ? excess_in(segments_[count], rest, settings) : std::nullopt;
  if (!excess) return [sum] { return sum; };
  return [sum, &disk = shared_.store.disk, oldest = segments_[count], part = *excess] {
    return sum + find_excess(disk, oldest, part).value_or(Segment()).messages;
  };
}

void Log::drop_old() {
  if (!compaction_ && !is_splitting_) drop_segments(0, segments_to_drop(settings_));
}

std::optional<Excess> Log::excess() const {
  if (!may_have_excess_ || segments_.empty()) return std::nullopt;
  return excess_in(segments_.front(), stored_bytes_, settings_);
}

bool Log::must_free_last() const {
  if (segments_.empty() || segments_.back().messages == 0) return false;
  return (segments_.size() == 1 && excess()) ||
         (shared_.store.is_disk_low() && is_too_old(stored_, settings_));
}

void Log::split_oldest() {
  // The other streams wait for the writer while it copies a piece.
  constexpr std::uint64_t kPieceBytesMax = std::uint64_t{8} << 20;
  constexpr std::uint64_t kPieceBytesMin = std::uint64_t{256} << 10;
  if (compaction_ || is_splitting_) return;
  const std::optional<Excess> found = excess();
  if (!found) has_lowered_age_ = false;
  if (!found || segments_.size() < 2) return;
  is_splitting_ = true;
  may_have_excess_ = false;
  const auto copy = [&store = shared_.store, oldest = segments_.front(), part = *found,
                     wanted = std::min(segment_bytes(), kPieceBytesMax),
                     salt = shared_.store.options.random()] {
    std::uint64_t piece = wanted;
    while (piece > kPieceBytesMin && !store.claim_room(piece)) piece /= 2;
    auto result = store.write_to_free_space(
        [&] { return split_off_tail(store.disk, oldest, part, piece, salt); });
    if (piece > kPieceBytesMin) store.release_room(piece);
    return result;
  };
  run_on(shared_.store.writer, copy, [this](const DiskResult<std::optional<Split>>& result) {
    is_splitting_ = false;
    if (!result) {
      may_have_excess_ = true;
      return shared_.store.options.on_disk_trouble(result.error().what);
    }
    if (const std::optional<Split>& split = *result) return finish_split(*split);
    has_lowered_age_ = false;
    drop_old();
  });
}

void Log::finish_split(const Split& split) {
  report(split.damages);
  stored_messages_ += split.head.messages + split.tail.messages - segments_.front().messages;
  stored_bytes_ += split.head.bytes + split.tail.bytes - segments_.front().bytes;
  segments_.front() = split.tail;
  segments_.push_front(split.head);
  shared_.cache.forget(id_);
  shared_.store.writer.post([&store = shared_.store, head = split.head] {
    // After a failure, the file has the copied messages until it is deleted.
    if (const DiskFailure error = shorten(store.disk, head))
      store.options.on_disk_trouble(error->what);
    // The next piece may have to borrow this space again.
    if (store.options.reserve != nullptr) store.options.reserve->fill();
  });
  may_have_excess_ = true;
  drop_old();
  split_oldest();
}

}  // namespace leveret::queue::stream
