#include "server/ha/replication/remote_clock.h"

#include <algorithm>
#include <cstdlib>

#include "protocol/base/words.h"
#include "server/ha/replication/mirrored_file.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

// It has no prefix "replica.", because it must outlast end_replica().
constexpr const char* kClockLeadFile = "clock-lead";

}  // namespace

// A message that has waited makes the clock look slow, but never fast. So a reading that is behind
// counts only when several have been behind for a while.
void RemoteClock::note(std::uint64_t reading_ms, MonotonicMs now) {
  constexpr int kReadingsMin = 5;
  constexpr MonotonicMs kLastingMs = 2000;
  constexpr std::uint64_t kReadingMax = std::uint64_t{1} << 56;
  if (reading_ms == 0 || reading_ms > kReadingMax) return;
  const std::int64_t offset = static_cast<std::int64_t>(reading_ms) - now;
  // No delay makes the readings go backwards, so that clock was set.
  if (reading_ms + kClockToleranceMs < last_reading_ms_) *this = {};
  last_reading_ms_ = reading_ms;
  if (late_count_++ == 0) {
    late_since_ = now;
    late_offset_ = offset;
  }
  late_offset_ = std::max(late_offset_, offset);
  if (offset < offset_ && (late_count_ < kReadingsMin || now - late_since_ < kLastingMs)) return;
  offset_ = late_offset_;
  late_count_ = 0;
}

std::int64_t ClockLead::read(Disk& disk) {
  const auto bytes = read_entire_file(disk, kClockLeadFile);
  return bytes ? whole_number<std::int64_t>(unseal(*bytes).value_or("")).value_or(0) : 0;
}

void ClockLead::forget(Disk& disk) {
  remove_if_exists(disk, kClockLeadFile);
}

void ClockLead::note(std::int64_t lead_ms) {
  lead_ms = std::max<std::int64_t>(lead_ms, 0);
  if (std::abs(lead_ms - stored_ms_) <= kClockToleranceMs) return;
  stored_ms_ = lead_ms > kClockToleranceMs ? lead_ms : 0;
  env_.sync_worker.post([&disk = env_.disk, lead = stored_ms_] {
    try {
      lead == 0 ? forget(disk) : write_sealed(disk, kClockLeadFile, std::to_string(lead));
    } catch (const ReplicaError& error) {
      server::log_of(config::LogArea::kCluster)
          .warn("cannot store how far the clock is ahead: {}", error.what());
    }
  });
}

}  // namespace leveret::replication
