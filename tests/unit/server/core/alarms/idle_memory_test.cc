#include "server/core/alarms/idle_memory.h"

#include <gtest/gtest.h>

namespace leveret::server::idle_memory_test {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t kMiB = 1u << 20;

class IdleMemoryTest : public testing::Test {
 protected:
  // Looks four times a second for so long; how often memory should have gone.
  int looks(std::chrono::seconds length, std::uint64_t resident, std::uint64_t messages,
            int cpu_percent = 0) {
    int times = 0;
    for (milliseconds passed{}; passed < length; passed += kEvery) {
      look_.at += kEvery;
      look_.cpu += kEvery * cpu_percent / 100;
      look_.resident = resident * kMiB;
      look_.messages = messages * kMiB;
      if (!memory_.should_go(look_)) continue;
      ++times;
      memory_.released(look_);
    }
    return times;
  }

  static constexpr milliseconds kEvery{250};
  IdleMemory memory_;
  IdleMemory::Look look_;
};

TEST_F(IdleMemoryTest, GoesAfterTenQuietSeconds) {
  EXPECT_EQ(looks(std::chrono::seconds(5), 13, 0), 0);
  EXPECT_EQ(looks(std::chrono::seconds(20), 200, 180), 0);
  EXPECT_EQ(looks(std::chrono::seconds(9), 200, 0), 0);
  EXPECT_EQ(looks(std::chrono::seconds(2), 200, 0), 1);
}

TEST_F(IdleMemoryTest, StaysWhileTheBrokerIsAtWork) {
  looks(std::chrono::seconds(1), 13, 0);
  EXPECT_EQ(looks(std::chrono::seconds(60), 200, 0, 10), 0);
  EXPECT_EQ(looks(std::chrono::seconds(11), 200, 0, 1), 1);
}

TEST_F(IdleMemoryTest, StaysIfItIsLittle) {
  looks(std::chrono::seconds(1), 13, 0);
  EXPECT_EQ(looks(std::chrono::seconds(60), 70, 0), 0);
}

TEST_F(IdleMemoryTest, WhatIsNeededForOtherThingsIsTriedOnce) {
  looks(std::chrono::seconds(1), 13, 0);
  EXPECT_EQ(looks(std::chrono::seconds(60), 500, 0), 1);
  EXPECT_EQ(looks(std::chrono::seconds(60), 600, 0), 1);
}

}  // namespace
}  // namespace leveret::server::idle_memory_test
