#include "server/core/alarms/disk_space.h"

#include <algorithm>

namespace leveret::server {
namespace {

using std::chrono::milliseconds;

// Also when space comes back that publishers wait for.
constexpr milliseconds kIntervalMax{250};
// A look costs a microsecond.
constexpr milliseconds kIntervalMin{10};
// Bytes a millisecond that a publisher may start to send without a warning: one loop takes in some
// 500 MB a second.
constexpr std::uint64_t kSuddenFall = 500'000;

}  // namespace

milliseconds DiskSpaceWatch::note(std::uint64_t free, TimePoint now) {
  const auto passed = std::chrono::duration_cast<milliseconds>(now - at_).count();
  if (noted_ && passed > 0) {
    const std::uint64_t fallen = free < free_ ? free_ - free : 0;
    fall_ = std::max(fallen / static_cast<std::uint64_t>(passed), fall_ / 2);
  }
  noted_ = true;
  free_ = free;
  at_ = now;
  low_ = free < limit_;
  if (low_) return kIntervalMax;
  const std::uint64_t until_limit = (free - limit_) / std::max(fall_, kSuddenFall);
  return milliseconds(
      std::clamp<std::uint64_t>(until_limit / 2, kIntervalMin.count(), kIntervalMax.count()));
}

}  // namespace leveret::server
