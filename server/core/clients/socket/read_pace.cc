#include "server/core/clients/socket/read_pace.h"

#include <algorithm>
#include <utility>

namespace leveret::server {

std::size_t ReadPace::next_read_size(std::size_t most) {
  const Lag lag = std::exchange(lag_, Lag::kNone);
  const std::size_t least = lag == Lag::kQuick ? kQuickLagReadMin : kLagReadMin;
  // The size grows slowly, or consumers that have just caught up would fall behind again.
  read_size_ = lag == Lag::kNone ? std::min(read_size_ * 2, most)
                                 : std::clamp(read_size_ / 2, least, kLagReadMax);
  return read_size_;
}

bool ReadPace::note_read(MonotonicMs now, std::size_t bytes, bool drained) {
  if (batches_) return false;
  const std::int64_t messages = std::exchange(messages_, 0);
  if (drained) ++watch_.reads;
  watch_.messages += messages;
  watch_.bytes += bytes;
  watch_.several_in_a_row |= messages >= kInARow;
  const MonotonicMs watched = now - since_;
  if (watched < watch_ms_) return false;
  // A steady client is not to fail by the error of this measurement.
  constexpr double kShareToKeep = 0.9;
  batches_ = is_stream(watched);
  rate_ = kShareToKeep * static_cast<double>(watch_.messages) / static_cast<double>(watched);
  paid_until_ = static_cast<double>(now + interval_ + kFirstSlackMs);
  since_ = now;
  watch_ = {};
  return batches_;
}

bool ReadPace::is_stream(MonotonicMs watched) const {
  const bool many_reads = watch_.reads * interval_ > watched;
  const bool small_reads =
      watch_.bytes < static_cast<std::size_t>(watch_.reads) * kSmallReadBytes &&
      watch_.messages < watch_.reads * kSmallReadMessages;
  const bool fast = watch_.messages >= kStreamRate * watched && watch_.several_in_a_row;
  const bool unhurried =
      watch_.unhurried >= std::max(kUnhurriedRate * watched, watch_.messages * 9 / 10);
  const bool has_spare =
      watch_.messages >= watch_.reads && watch_.with_spare == watch_.messages && !watch_.answered;
  return (fast || unhurried || has_spare) && many_reads && small_reads;
}

bool ReadPace::goes_on(MonotonicMs now) {
  early_reads_ = 0;
  if (messages_ > 0 || watch_.answered) {
    long_interval_ = !watch_.answered && watch_.with_spare == messages_ &&
                     static_cast<double>(watch_.least_spare) >=
                         rate_ * static_cast<double>(kLongIntervals * interval_);
  }
  watch_ = {};
  paid_until_ += static_cast<double>(std::exchange(messages_, 0)) / rate_;
  paid_until_ = std::min(paid_until_, static_cast<double>(now + kSlackMostMs));
  const MonotonicMs lasted = now - since_;
  if (paid_until_ >= static_cast<double>(now) && lasted < kBatchMostMs) return true;
  // A stream that has kept up for a while has only paused. A small window fails at once.
  constexpr MonotonicMs kProvenMs = 100;
  watch_ms_ = lasted >= kProvenMs ? kWatchMs : std::min(2 * watch_ms_, kWatchMostMs);
  stop(now);
  return false;
}

void ReadPace::stop(MonotonicMs now) {
  batches_ = long_interval_ = false;
  watch_ = {};
  since_ = now;
}

}  // namespace leveret::server
