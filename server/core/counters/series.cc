#include "server/core/counters/series.h"

#include <algorithm>

namespace leveret::server {

void Series::add(std::int64_t tick, const Counts& counts, std::span<const Tier> tiers) {
  if (counts == last()) return;
  std::size_t kept = 0;
  for (std::size_t i = 0; i < samples_.size(); ++i) {
    const std::int64_t until = (i + 1 < samples_.size() ? samples_[i + 1].tick : tick) - 1;
    const auto needs_it = [&](const Tier& tier) {
      return until - until % tier.step >= std::max(samples_[i].tick, tick - tier.span);
    };
    if (std::any_of(tiers.begin(), tiers.end(), needs_it)) samples_[kept++] = samples_[i];
  }
  samples_.resize(kept);
  samples_.reserve(kept + 1);
  samples_.push_back({tick, counts});
}

const Counts& Series::at(std::int64_t tick) const {
  static constexpr Counts kNothing;
  const auto later =
      std::partition_point(samples_.begin(), samples_.end(),
                           [tick](const Sample& sample) { return sample.tick <= tick; });
  return later == samples_.begin() ? kNothing : std::prev(later)->counts;
}

}  // namespace leveret::server
