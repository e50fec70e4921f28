#include "queue/store/store_progress.h"

#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace leveret::queue::store::store_progress_test {
namespace {

class TestClock final : public Clock {
 public:
  MonotonicMs now_ms() const override { return now; }
  std::int64_t wall_ms() const override { return now; }
  MonotonicMs now = 5000;
};

class Progress : public testing::Test {
 protected:
  TestClock clock;
  std::vector<std::string> said;
  StoreProgress progress{"reading the journal", clock,
                         [this](const std::string& line) { said.push_back(line); }};
};

constexpr std::uint64_t kMib = 1024 * 1024;

TEST_F(Progress, SaysNothingWithinTheFirstSecond) {
  progress(1, 100);
  clock.now += 999;
  progress(99, 100);
  EXPECT_TRUE(said.empty());
}

TEST_F(Progress, SaysHowFarItIsOnceASecond) {
  for (int i = 1; i <= 25; ++i) {
    clock.now += 100;
    progress(static_cast<std::uint64_t>(i) * 6 * kMib, 243 * kMib);
  }
  EXPECT_EQ(said, (std::vector<std::string>{"reading the journal: 24 % of 243 MiB",
                                            "reading the journal: 49 % of 243 MiB"}));
}

TEST_F(Progress, OddNumbersAreNoObstacle) {
  clock.now += 1000;
  progress(0, 0);
  clock.now += 1000;
  progress(3000, 2048);
  EXPECT_EQ(said, (std::vector<std::string>{"reading the journal: 0 % of 0 KiB",
                                            "reading the journal: 100 % of 2 KiB"}));
}

}  // namespace
}  // namespace leveret::queue::store::store_progress_test
