#include "server/management/statistics/trend.h"

#include <array>
#include <cmath>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <vector>

namespace leveret::server::trend_test {
namespace {

constexpr std::array kEveryTick{Series::Tier{1, 1000}};

RC_GTEST_PROP(TrendProperty, ASteadyCounterHasItsRateAtAnyTimeAndOverAnyPeriod, ()) {
  const auto per_ms = *rc::gen::inRange<std::int64_t>(0, 50);
  const auto started_ms = *rc::gen::inRange<std::int64_t>(1, 3 * kTickMs);
  const auto born_ms = started_ms + *rc::gen::inRange<std::int64_t>(0, 3 * kTickMs);
  const auto now_ms = born_ms + *rc::gen::inRange<std::int64_t>(500, 30 * kTickMs);
  const auto counts_at = [&](std::int64_t time) {
    Counts counts;
    counts[Count::kAck] = static_cast<std::uint64_t>((time - born_ms) * per_ms);
    return counts;
  };
  const auto series = std::make_shared<Series>();
  for (std::int64_t tick = born_ms / kTickMs + 1; tick * kTickMs <= now_ms; ++tick)
    series->add(tick, counts_at(tick * kTickMs), kEveryTick);

  const Trend trend{counts_at(now_ms), {series}, now_ms, born_ms, started_ms};
  const auto over_ms = *rc::gen::inRange<std::int64_t>(kTickMs, 60'000);
  RC_ASSERT(std::llround(trend.rate(Count::kAck, over_ms)) == per_ms * 1000);
  const std::int64_t exact = std::min<std::int64_t>(now_ms - born_ms, 60'000) * per_ms;
  RC_ASSERT(std::abs(trend.last_minute(Count::kAck) - exact) <= per_ms * kTickMs / 2);
}

TEST(Trend, AddsUpItsSeriesAndKnowsSinceWhenItIsIdle) {
  Counts counts;
  counts[Count::kReady] = 3;
  counts[Count::kUnacked] = 4;
  const auto series = std::make_shared<Series>();
  series->add(10, counts, kEveryTick);

  const Trend sum{{}, {series, series}, 20 * kTickMs};
  EXPECT_EQ(sum.at(kDepth, 10 * kTickMs - 1), 0);
  EXPECT_EQ(sum.at(kDepth, 10 * kTickMs), 14);

  Trend trend{counts, {series}, 20 * kTickMs};
  EXPECT_EQ(trend.idle_since(), 10 * kTickMs);
  ++trend.now[Count::kAck];
  EXPECT_FALSE(trend.idle_since().has_value());
}

}  // namespace
}  // namespace leveret::server::trend_test
