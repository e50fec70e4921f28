#include "server/core/alarms/disk_space.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace leveret::server::disk_space_test {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t kMegabyte = 1'000'000;
constexpr std::uint64_t kGigabyte = 1000 * kMegabyte;

// A disk that is looked at when the watch says so.
class Disk {
 public:
  explicit Disk(std::uint64_t limit) { watch.set_limit(limit); }

  milliseconds look(std::uint64_t free) {
    next = watch.note(free, now);
    now += next;
    return next;
  }

  DiskSpaceWatch watch;
  DiskSpaceWatch::TimePoint now{milliseconds(1000)};
  milliseconds next{0};
};

TEST(DiskSpace, IsLowBelowTheLimitAndNotAtIt) {
  Disk disk(50 * kMegabyte);
  disk.look(50 * kMegabyte);
  EXPECT_FALSE(disk.watch.low());
  disk.look(50 * kMegabyte - 1);
  EXPECT_TRUE(disk.watch.low());
  disk.look(50 * kMegabyte);
  EXPECT_FALSE(disk.watch.low());
}

TEST(DiskSpace, IsNeverLowWithoutALimit) {
  Disk disk(0);
  disk.look(0);
  EXPECT_FALSE(disk.watch.low());
}

TEST(DiskSpace, IsLookedAtMoreOftenTheCloserTheLimitIs) {
  Disk disk(50 * kMegabyte);
  EXPECT_EQ(disk.look(100 * kGigabyte), milliseconds(250));
  Disk close(50 * kMegabyte);
  EXPECT_EQ(close.look(150 * kMegabyte), milliseconds(100));
  Disk at(50 * kMegabyte);
  EXPECT_EQ(at.look(50 * kMegabyte), milliseconds(10));
}

TEST(DiskSpace, IsLookedAtFourTimesASecondWhileLow) {
  Disk disk(50 * kMegabyte);
  EXPECT_EQ(disk.look(0), milliseconds(250));
}

TEST(DiskSpace, AFastFallIsFollowedFaster) {
  Disk disk(50 * kMegabyte);
  ASSERT_EQ(disk.look(5 * kGigabyte), milliseconds(250));
  // 2 GB in 250 ms: the rest may last 375 ms.
  const milliseconds next = disk.look(3 * kGigabyte);
  EXPECT_LT(next, milliseconds(190));
  EXPECT_GT(next, milliseconds(170));
}

TEST(DiskSpace, AFallIsForgottenAfterAWhile) {
  Disk disk(50 * kMegabyte);
  disk.look(5 * kGigabyte);
  disk.look(1 * kGigabyte);
  for (int i = 0; i < 10; ++i) disk.look(1 * kGigabyte);
  EXPECT_EQ(disk.next, milliseconds(250));
}

// Whatever the speed, the space below the limit is not used up before the alarm.
RC_GTEST_PROP(DiskSpace, AConstantFallIsSeenBeforeItHasPassedTheLimitByMuch, ()) {
  const std::uint64_t a_millisecond = *rc::gen::inRange<std::uint64_t>(1, 2'000'000);
  Disk disk(50 * kMegabyte);
  std::uint64_t free = *rc::gen::inRange<std::uint64_t>(2 * kGigabyte, 20 * kGigabyte);
  disk.look(free);
  while (!disk.watch.low()) {
    free -= a_millisecond * static_cast<std::uint64_t>(disk.next.count());
    disk.look(free);
  }
  RC_ASSERT(free >= 50 * kMegabyte - 10 * a_millisecond);
}

}  // namespace
}  // namespace leveret::server::disk_space_test
