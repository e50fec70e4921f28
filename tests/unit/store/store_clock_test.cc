#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "tests/unit/store/fake_disk.h"
#include "tests/unit/store/store_rig.h"

namespace leveret::queue::store::store_clock_test {

namespace {

constexpr std::int64_t kHourMs = 3'600'000;

// The ages of the stored messages at a start with that clock, oldest first.
std::vector<MonotonicMs> ages_at_start(FakeDisk& disk, const sim::SimClock& clock) {
  StoreRig rig(disk, 1000, clock);
  std::vector<MonotonicMs> ages;
  rig.store().visit_restored(
      1, [&](const Entry& entry) { ages.push_back(clock.now_ms() - entry.published_at); });
  std::sort(ages.rbegin(), ages.rend());
  return ages;
}

RC_GTEST_PROP(StoredAges, CountUptimeAndDowntimeButNoClockStep, ()) {
  FakeDisk disk;
  sim::SimClock clock;
  std::vector<MonotonicMs> ages;
  const auto pass_time = [&ages](sim::SimClock& on) {
    const auto time = *rc::gen::inRange<MonotonicMs>(0, kHourMs);
    on.advance(time);
    for (MonotonicMs& age : ages) age += time;
  };
  for (int life = 0; life < 3; ++life) {
    auto rig = std::make_unique<StoreRig>(disk, 1000, clock);
    for (int step = 0; step < 4; ++step) {
      rig->queue(1).publish(std::string(600, 'm'));
      ages.push_back(0);
      if (*rc::gen::arbitrary<bool>()) rig->queue(1).page_out();
      rig->clock().set_forward(*rc::gen::element(-24, 0, 2) * kHourMs);
      rig->settle_down();
      if (*rc::gen::arbitrary<bool>()) rig->save_state();
      pass_time(rig->clock());
    }
    clock = rig->clock();
    rig.reset();
    disk.kill();
    pass_time(clock);
    clock.boot(life);
    RC_ASSERT(ages_at_start(disk, clock) == ages);
  }
}

TEST(StoredAges, SurviveAStartWithAClockThatIsBehind) {
  FakeDisk disk;
  auto rig = std::make_unique<StoreRig>(disk);
  rig->queue(1).publish("older");
  rig->save_state();
  rig->clock().advance(5000);
  rig->queue(1).publish("newer");
  rig->settle_down();
  sim::SimClock clock = rig->clock();
  rig.reset();
  clock.set_forward(-kHourMs);
  EXPECT_EQ(ages_at_start(disk, clock), (std::vector<MonotonicMs>{5000, 0}));
  clock.set_forward(kHourMs + 70);
  EXPECT_EQ(ages_at_start(disk, clock), (std::vector<MonotonicMs>{5070, 70}));
}

}  // namespace

}  // namespace leveret::queue::store::store_clock_test
