#include "server/core/queues/memory/memory_meter.h"

#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <vector>

namespace leveret::server::memory_meter_test {
namespace {

using enum MemoryUse;

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;

// With a watermark of 128 MiB, the ceilings are 80, 88 and 96 MiB.
struct Rig {
  Rig() {
    config::Limits limits;
    limits.memory_watermark_bytes = 128 * kMebibyte;
    meter->set_plan(plan_memory(limits, 256 * kMebibyte));
  }
  void set(const MemoryMeter::Reading& now) {
    reading = now;
    meter->measure();
  }

  MemoryMeter::Reading reading;
  std::shared_ptr<MemoryMeter> meter = std::make_shared<MemoryMeter>([this] { return reading; });
};

TEST(MemoryMeter, UsesStopInTheirOrder) {
  Rig rig;
  const auto allowed = [&rig](std::uint64_t mebibytes) {
    rig.set({.messages = mebibytes * kMebibyte});
    std::vector<bool> answers;
    for (const MemoryUse use : {kReadAhead, kCongestedRead, kBackgroundRead, kAwaitedRead})
      answers.push_back(rig.meter->has_room(use, kMebibyte));
    return answers;
  };
  EXPECT_EQ(allowed(40), (std::vector{true, true, true, true}));
  EXPECT_EQ(allowed(60), (std::vector{false, true, true, true}));
  EXPECT_EQ(allowed(84), (std::vector{false, false, true, true}));
  EXPECT_EQ(allowed(92), (std::vector{false, false, false, true}));
}

TEST(MemoryMeter, UnreadOutputStopsOnlyTheReadsOfCongestedClients) {
  Rig rig;
  rig.set({.output = 32 * kMebibyte});
  EXPECT_FALSE(rig.meter->has_room(kCongestedRead, kMebibyte));
  EXPECT_TRUE(rig.meter->has_room(kAwaitedRead, kMebibyte));
}

TEST(MemoryMeter, PagesAreReadOneAtATimeWhenItIsNearlyFull) {
  Rig rig;
  rig.set({.messages = 78 * kMebibyte});
  const auto first = rig.meter->claim(kAwaitedRead, 2 * kMebibyte);
  auto second = rig.meter->claim(kAwaitedRead, kMebibyte);
  ASSERT_TRUE(first && second);
  int wake_ups = 0;
  EXPECT_EQ(rig.meter->claim(kAwaitedRead, kMebibyte), nullptr);
  rig.meter->when_room(&rig, kAwaitedRead, kMebibyte, [&wake_ups] { ++wake_ups; });
  EXPECT_EQ(wake_ups, 0);
  second.reset();
  EXPECT_EQ(wake_ups, 1);
  EXPECT_FALSE(rig.meter->has_waiters());
}

TEST(MemoryMeter, OneAwaitedPageIsReadHoweverFullItIs) {
  Rig rig;
  rig.set({.messages = 120 * kMebibyte});
  auto claim = rig.meter->claim(kAwaitedRead, 30 * kMebibyte);
  ASSERT_NE(claim, nullptr);
  EXPECT_EQ(claim->pool(), queue::MemoryPool::kOverdraft);
  // Its message lives on, and smaller reads do not pay for that.
  const queue::MemoryClaim message(claim->pool(), 30 * kMebibyte);
  claim.reset();
  EXPECT_FALSE(rig.meter->has_room(kAwaitedRead, 30 * kMebibyte));
  EXPECT_TRUE(rig.meter->has_room(kAwaitedRead, kMebibyte));
}

TEST(MemoryMeter, AWaiterIsWokenOnceWhenMemoryIsFreed) {
  Rig rig;
  rig.set({.entries = 79 * kMebibyte});
  int wake_ups = 0;
  int cancelled = 0;
  rig.meter->when_room(&wake_ups, kHolding, 40 * kMebibyte, [&wake_ups] { ++wake_ups; });
  rig.meter->when_room(&cancelled, kHolding, 40 * kMebibyte, [&cancelled] { ++cancelled; });
  rig.meter->cancel_waits(&cancelled);
  rig.set({.entries = 76 * kMebibyte});
  EXPECT_EQ(wake_ups, 0);
  rig.set({.entries = 74 * kMebibyte});
  rig.set({});
  EXPECT_EQ(wake_ups, 1);
  EXPECT_EQ(cancelled, 0);
}

TEST(MemoryMeter, EntriesLeaveQueuesAQuarterOfThePagingBudget) {
  Rig rig;
  const std::uint64_t usual = rig.meter->paging_budget();
  rig.set({.entries = 10 * kMebibyte});
  EXPECT_EQ(rig.meter->paging_budget(), usual);
  rig.set({.entries = 80 * kMebibyte});
  EXPECT_EQ(rig.meter->paging_budget(), usual / 4);
}

RC_GTEST_PROP(MemoryMeterProperty, HoldersStayBelowTheCeilingAndTheLargestWaitFirst, ()) {
  constexpr std::uint64_t kStepBytes = std::uint64_t{64} * 1024;
  Rig rig;
  std::vector<std::uint64_t> held(*rc::gen::inRange<std::size_t>(1, 20));
  for (const std::uint8_t number : *rc::gen::arbitrary<std::vector<std::uint8_t>>()) {
    std::uint64_t& own = held[number % held.size()];
    for (int i = 0; i < 4 * number && rig.meter->has_room(kHolding, own); ++i) {
      own += kStepBytes;
      rig.set({.entries = rig.reading.entries + kStepBytes});
    }
    if (rig.meter->has_room(kHolding, own)) continue;
    RC_ASSERT(rig.meter->is_tight());
    for (const std::uint64_t other : held)
      RC_ASSERT(other < own || !rig.meter->has_room(kHolding, other));
  }
  RC_ASSERT(rig.reading.entries <= 60 * kMebibyte + 2 * kStepBytes * held.size());
  RC_ASSERT(rig.meter->has_room(kHolding, kStepBytes));
  RC_ASSERT(rig.meter->has_room(kAwaitedRead, kMebibyte));
}

}  // namespace
}  // namespace leveret::server::memory_meter_test
