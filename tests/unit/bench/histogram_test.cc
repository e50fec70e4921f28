#include "server/tools/bench/histogram.h"

#include <gtest/gtest.h>

namespace leveret::bench::histogram_test {
namespace {

TEST(BenchHistogram, PercentilesAreOffByLessThanTwoPercent) {
  Histogram histogram;
  constexpr std::uint64_t kStep = 1000;
  for (std::uint64_t i = 1; i <= 1000; ++i) histogram.add(i * kStep);
  for (const double part : {0.5, 0.9, 0.99}) {
    EXPECT_NEAR(static_cast<double>(histogram.percentile(part)), part * 1000 * kStep,
                0.02 * part * 1000 * kStep);
  }
  EXPECT_EQ(histogram.max(), 1000 * kStep);
}

TEST(BenchHistogram, EmptyOneSaysNothing) {
  EXPECT_EQ(Histogram().percentile(0.99), 0u);
  EXPECT_EQ(Histogram().max(), 0u);
}

TEST(BenchHistogram, TakesTheLargestNumbers) {
  Histogram histogram;
  histogram.add(0);
  histogram.add(~std::uint64_t{0});
  EXPECT_EQ(histogram.percentile(0.1), 0u);
  EXPECT_EQ(histogram.percentile(1), ~std::uint64_t{0});
}

TEST(BenchHistogram, MergedOneHasTheValuesOfBoth) {
  Histogram low;
  Histogram high;
  low.add(10);
  high.add(40);
  low.merge(high);
  EXPECT_EQ(low.count(), 2u);
  EXPECT_EQ(low.percentile(0.4), 10u);
  EXPECT_EQ(low.max(), 40u);
}

}  // namespace
}  // namespace leveret::bench::histogram_test
