#include "server/core/counters/series.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <vector>

namespace leveret::server::series_test {
namespace {

RC_GTEST_PROP(SeriesProperty, IsExactAtTheStepsOfEachTierInBoundedMemory,
              (const std::vector<bool>& changes)) {
  constexpr std::array<Series::Tier, 3> kTiers{{{1, 4}, {4, 12}, {12, 36}}};
  Series series;
  std::vector<Counts> model(1);
  for (const bool change : changes) {
    const auto now = std::ssize(model);
    model.push_back(model.back());
    if (change) {
      ++model.back()[Count::kAck];
      series.add(now, model.back(), kTiers);
    }
    RC_ASSERT(series.size() <= 14U);
    for (const Series::Tier& tier : kTiers) {
      for (std::int64_t tick = now - now % tier.step; tick >= 0 && tick >= now - tier.span;
           tick -= tier.step)
        RC_ASSERT(series.at(tick) == model[static_cast<std::size_t>(tick)]);
    }
  }
}

}  // namespace

}  // namespace leveret::server::series_test
