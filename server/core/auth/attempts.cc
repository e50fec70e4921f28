#include "server/core/auth/attempts.h"

#include <algorithm>
#include <cstddef>

namespace leveret::server {

MonotonicMs LoginAttempts::note(Protocol protocol, const std::string& host, const std::string& user,
                                bool succeeded) {
  constexpr int kFree = 5;
  const Lock lock(mutex_);
  Tally& tally = tallies_[static_cast<std::size_t>(protocol)];
  ++(succeeded ? tally.succeeded : tally.failed);
  const auto key = static_cast<std::uint16_t>(std::hash<std::string>()(host + " " + user));
  const auto before = failures_.extract(key);
  const int count =
      before && clock_.now_ms() - before.mapped().last < 60'000 ? before.mapped().count : 0;
  if (!succeeded) failures_[key] = {std::min(count + 1, 2 * kFree), clock_.now_ms()};
  return count < kFree ? 0 : std::min(100 << (count - kFree), succeeded ? 200 : 3000);
}

auto LoginAttempts::tallies() -> std::array<Tally, kProtocols.size()> {
  const Lock lock(mutex_);
  return tallies_;
}

}  // namespace leveret::server
