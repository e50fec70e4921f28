#include "server/runtime/loop/timers.h"

#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/system_clock.h"

namespace leveret::server::timers_test {
namespace {

TEST(Timers, CancellingFreesTheTaskAtOnce) {
  Timers timers;
  const auto held = std::make_shared<int>();
  const TimerId id = timers.add(1000, [held](Loop&) {});
  timers.add(2000, [](Loop&) {});
  timers.cancel(id);
  timers.cancel(TimerId());
  EXPECT_EQ(held.use_count(), 1);
  EXPECT_EQ(timers.next(), 2000);
}

TEST(Timers, ATaskMayCancelOneThatIsDueWithIt) {
  const SystemClock clock;
  const Loops loops(1, clock);
  Timers timers;
  std::string ran;
  TimerId second;
  timers.add(5, [&](Loop&) {
    ran += "first";
    timers.cancel(second);
  });
  second = timers.add(5, [&](Loop&) { ran += "second"; });
  timers.run_due(5, loops.at(0));
  EXPECT_EQ(ran, "first");
  EXPECT_FALSE(timers.next());
}

}  // namespace
}  // namespace leveret::server::timers_test
