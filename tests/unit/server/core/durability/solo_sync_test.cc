#include "server/core/durability/solo_sync.h"

#include <gtest/gtest.h>

namespace leveret::server::solo_sync_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

class SoloSyncTest : public testing::Test {
 protected:
  void quiet(int turns) {
    for (int i = 0; i < turns; ++i) solo_.note_turn(true);
  }
  bool wanted() const { return solo_.wanted(now_); }
  void sync(SoloSync::Clock::duration took) {
    const auto begin = now_;
    now_ += took;
    solo_.synced(begin, now_);
  }

  SoloSync solo_;
  SoloSync::Clock::time_point now_{std::chrono::hours(1)};
};

TEST_F(SoloSyncTest, IsForPublishersThatHaveBeenAloneForAWhile) {
  EXPECT_FALSE(wanted());
  quiet(SoloSync::kTurns);
  EXPECT_FALSE(wanted());
  quiet(1);
  EXPECT_TRUE(wanted());
}

TEST_F(SoloSyncTest, EndsWhenSomebodyElseComes) {
  quiet(100);
  solo_.note_turn(false);
  EXPECT_FALSE(wanted());
  quiet(SoloSync::kTurns + 1);
  EXPECT_TRUE(wanted());
}

TEST_F(SoloSyncTest, FastSyncsGoOn) {
  quiet(100);
  for (int i = 0; i < 10; ++i) sync(microseconds(900));
  EXPECT_TRUE(wanted());
}

TEST_F(SoloSyncTest, OneSlowSyncOfAFastDiskChangesNothing) {
  quiet(100);
  for (int i = 0; i < 10; ++i) {
    sync(milliseconds(5));
    EXPECT_TRUE(wanted());
    sync(microseconds(100));
  }
}

TEST_F(SoloSyncTest, TheSlowerASyncTheLongerTheDiskIsLeftToItsThread) {
  quiet(100);
  sync(milliseconds(2));
  sync(milliseconds(3));
  EXPECT_FALSE(wanted());
  now_ += milliseconds(3) * SoloSync::kPauseFactor - milliseconds(1);
  EXPECT_FALSE(wanted());
  now_ += milliseconds(1);
  EXPECT_TRUE(wanted());
  sync(milliseconds(2));
  EXPECT_FALSE(wanted());
}

}  // namespace
}  // namespace leveret::server::solo_sync_test
