#include "server/runtime/process/processors.h"

#include <cstdint>
#include <gtest/gtest.h>

namespace leveret::server::processors_test {
namespace {

constexpr std::uint64_t kMib = std::uint64_t{1} << 20;

TEST(DefaultLoopCount, FollowsTheProcessorsIfMemoryIsAmple) {
  EXPECT_EQ(default_loop_count(2, 9000 * kMib, 16000 * kMib), 1);
  EXPECT_EQ(default_loop_count(3, 9000 * kMib, 16000 * kMib), 3);
  EXPECT_EQ(default_loop_count(128, 9000 * kMib, 16000 * kMib), 64);
}

TEST(DefaultLoopCount, RespectsTheMemory) {
  EXPECT_EQ(default_loop_count(64, 307 * kMib, 512 * kMib), 9);
  EXPECT_EQ(default_loop_count(64, 128 * kMib, 16000 * kMib), 4);
  EXPECT_EQ(default_loop_count(64, 9000 * kMib, 256 * kMib), 8);
  EXPECT_EQ(default_loop_count(64, 20 * kMib, 32 * kMib), 1);
}

TEST(DefaultLoopCount, IgnoresAWatermarkThatOnlyBlocksPublishers) {
  EXPECT_EQ(default_loop_count(16, 0, 16000 * kMib), 16);
}

}  // namespace
}  // namespace leveret::server::processors_test
