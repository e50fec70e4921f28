#include "server/core/alarms/progress_watch.h"

#include <functional>
#include <gtest/gtest.h>

namespace leveret::server::progress_watch_test {

namespace {

TEST(ProgressWatch, GivesABusyThreadMoreTimeAndNoticesItsAnswer) {
  ProgressWatch watch;
  std::function<void()> task;
  watch.watch_thread("it hangs", 10'000, [&task](const auto& posted) { task = posted; });
  for (int i = 0; i < 50; ++i) watch.check(1000);
  EXPECT_EQ(watch.stall().problem, "");
  for (int i = 0; i < 20; ++i) watch.check(1000);
  EXPECT_TRUE(watch.stall().is_hang);
  task();
  watch.check(1000);
  EXPECT_EQ(watch.stall().problem, "");
}

TEST(ProgressWatch, ReportsAHangBeforeAWaitThatNoRestartWouldEnd) {
  ProgressWatch watch;
  watch.watch("no space", 1000, false, [] { return true; });
  watch.watch("no sync", 2000, true, [] { return true; });
  watch.check(1000);
  EXPECT_EQ(watch.stall().problem, "no space");
  EXPECT_FALSE(watch.stall().is_hang);
  watch.check(1000);
  EXPECT_EQ(watch.stall().problem, "no sync");
}

}  // namespace

}  // namespace leveret::server::progress_watch_test
