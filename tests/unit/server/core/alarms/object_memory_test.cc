#include "server/core/alarms/object_memory.h"

#include <gtest/gtest.h>

namespace leveret::server::object_memory_test {
namespace {

constexpr std::uint64_t kMebibyte = 1U << 20;

// All in MiB.
struct Use {
  std::uint64_t resident = 0;
  std::uint64_t messages = 0;
  std::uint64_t objects = 0;
  std::uint64_t largest = 0;
  std::uint64_t watermark = 128;
  std::uint64_t available = 256;
};

struct ObjectMemoryRule : testing::Test {
  ObjectMemory::Decision review(const Use& use) {
    return rule.review({use.watermark * kMebibyte, use.available * kMebibyte,
                        use.resident * kMebibyte, use.messages * kMebibyte, use.objects * kMebibyte,
                        use.largest * kMebibyte});
  }
  bool refuses(std::uint64_t holder, const Use& use) {
    return holder * kMebibyte >= review(use).ceiling;
  }

  ObjectMemory rule;
};

TEST_F(ObjectMemoryRule, RefusesNothingThatFitsBelowTheWatermark) {
  const Use use{.resident = 127, .objects = 107, .largest = 107};
  EXPECT_FALSE(refuses(108, use));
  EXPECT_TRUE(refuses(115, use));
}

TEST_F(ObjectMemoryRule, RefusesOnlyTheLargestHolderAtTheWatermark) {
  const Use use{.resident = 128, .objects = 108, .largest = 60};
  EXPECT_TRUE(refuses(60, use));
  EXPECT_FALSE(refuses(48, use));
}

TEST_F(ObjectMemoryRule, ReachesTheNextHoldersAsMemoryGrowsButNeverASmallOne) {
  EXPECT_TRUE(refuses(48, {.resident = 144, .objects = 124, .largest = 60}));
  const Use far_above{.resident = 200, .objects = 180, .largest = 60};
  EXPECT_TRUE(refuses(2, far_above));
  EXPECT_FALSE(refuses(1, far_above));
}

TEST_F(ObjectMemoryRule, LetsAHolderReplaceWhatItHasFreed) {
  EXPECT_TRUE(refuses(100, {.resident = 128, .objects = 108, .largest = 100}));
  EXPECT_FALSE(refuses(50, {.resident = 128, .objects = 58, .largest = 50}));
}

TEST_F(ObjectMemoryRule, ForgetsAnEarlierShortage) {
  review({.resident = 128, .objects = 108, .largest = 100});
  review({.resident = 30});
  EXPECT_TRUE(refuses(40, {.resident = 128, .objects = 108, .largest = 40}));
}

TEST_F(ObjectMemoryRule, DoesNotBlameObjectsForOtherMemory) {
  for (const Use& use : {Use{.resident = 150, .messages = 70, .objects = 60, .largest = 60},
                         Use{.resident = 150, .objects = 20, .largest = 20},
                         Use{.resident = 150, .objects = 130, .largest = 130, .watermark = 1}}) {
    EXPECT_FALSE(refuses(use.largest, use));
    EXPECT_EQ(review(use).alarm_at, use.watermark * kMebibyte);
  }
}

TEST_F(ObjectMemoryRule, LeavesMessagesAnEighthOfTheWatermarkIfTheMachineHasIt) {
  EXPECT_EQ(review({.resident = 120, .objects = 100, .largest = 100}).alarm_at, 136 * kMebibyte);
  EXPECT_EQ(review({.resident = 200, .objects = 180, .largest = 100}).alarm_at, 144 * kMebibyte);
  EXPECT_EQ(review({.resident = 128, .objects = 100, .largest = 100, .available = 136}).alarm_at,
            130 * kMebibyte);
}

}  // namespace
}  // namespace leveret::server::object_memory_test
