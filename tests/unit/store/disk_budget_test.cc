#include "queue/store/disk/disk_budget.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <vector>

#include "queue/store/pages/segments.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::queue::store::disk_budget_test {
namespace {

using enum DiskUse;

constexpr std::uint64_t kFileBytes = 4096;
constexpr std::uint64_t kBytes = 100'000;

struct DiskBudgetTest : testing::Test {
  void leave_free(std::uint64_t bytes) { disk.set_capacity(disk.bytes_used() + bytes); }
  void check_disk() { budget.note_free(disk.space()->free, 0); }
  void wait_for(DiskUse use, std::uint64_t bytes) {
    budget.when_room(use, bytes, [this, bytes] { woken.push_back(bytes); });
  }
  std::vector<DiskUse> allowed() const {
    std::vector<DiskUse> uses;
    for (const DiskUse use : {kOptional, kPublish, kStream, kMove, kReturn, kFreeingPages}) {
      if (budget.has_room(use, kBytes)) uses.push_back(use);
    }
    return uses;
  }

  FakeDisk disk;
  Journal journal{disk, {kFileBytes, [salt = std::uint64_t{1}]() mutable { return salt++; }}, 1};
  DiskBudget budget{disk, journal, kFileBytes};
  std::vector<std::uint64_t> woken;
};

TEST_F(DiskBudgetTest, EachUseStopsAtItsFloor) {
  const auto allowed_with = [this](std::uint64_t free) {
    leave_free(free);
    check_disk();
    return allowed();
  };
  EXPECT_EQ(allowed_with(1000 * kBytes).size(), 6U);
  EXPECT_EQ(allowed_with(3 * kBytes),
            (std::vector{kPublish, kStream, kMove, kReturn, kFreeingPages}));
  EXPECT_EQ(allowed_with(2 * kBytes), (std::vector{kPublish, kStream, kReturn, kFreeingPages}));
  EXPECT_EQ(allowed_with(kBytes + kFileBytes), (std::vector{kStream, kReturn, kFreeingPages}));
  EXPECT_EQ(allowed_with(kBytes), (std::vector{kReturn, kFreeingPages}));
  budget.note_full(true);
  EXPECT_EQ(allowed_with(kBytes), std::vector{kFreeingPages});
}

TEST_F(DiskBudgetTest, LargeMessagesMoveOneAtATimeOnASmallDisk) {
  leave_free(10 * kBytes);
  ASSERT_TRUE(budget.claim(kMove, kBytes));
  EXPECT_FALSE(budget.has_room(kMove, kBytes));
  EXPECT_TRUE(budget.has_room_without_claims(kMove, kBytes));
  EXPECT_TRUE(budget.has_room(kMove, 100));
  EXPECT_TRUE(budget.has_room(kPublish, kBytes));
  leave_free(100 * kBytes);
  EXPECT_TRUE(budget.has_room(kMove, kBytes));
}

TEST_F(DiskBudgetTest, APageLeavesTheSpaceThatAPublishHasClaimed) {
  Segments segments(disk, [] { return 7; });
  segments.set_budget(budget);
  const MessageRef message = Message::create({"", "", {"\0\0", 2}}, std::string(kBytes, 'b'));
  const auto run = std::make_shared<std::vector<Entry>>(1, Entry{MessageSeq(1), message});
  leave_free(3 * kBytes / 2);
  ASSERT_TRUE(budget.claim(kPublish, kBytes));
  const auto refused = segments.write({{1, 1, run}}, 0);
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().no_space());
  budget.release(kBytes);
  EXPECT_TRUE(segments.write({{1, 1, run}}, 0));
  EXPECT_EQ(budget.claimed(), 0U);
}

TEST_F(DiskBudgetTest, AWaiterIsWokenOnceWhenItsBytesFit) {
  leave_free(kBytes);
  wait_for(kMove, 10 * kBytes);
  wait_for(kMove, kBytes);
  check_disk();
  EXPECT_TRUE(woken.empty());
  leave_free(3 * kBytes);
  check_disk();
  check_disk();
  EXPECT_EQ(woken, std::vector{kBytes});
  leave_free(30 * kBytes);
  check_disk();
  EXPECT_EQ(woken, (std::vector{kBytes, 10 * kBytes}));
}

TEST_F(DiskBudgetTest, AReleaseWakesAWaiter) {
  leave_free(3 * kBytes / 2);
  ASSERT_TRUE(budget.claim(kPublish, kBytes));
  wait_for(kPublish, kBytes);
  check_disk();
  EXPECT_TRUE(woken.empty());
  budget.release(kBytes);
  EXPECT_EQ(woken.size(), 1U);
}

TEST_F(DiskBudgetTest, TheLastWriterThatFindsSpaceAgainWakesAWaiter) {
  budget.note_full(true);
  budget.note_full(true);
  budget.when_room(kMove, kBytes, [this] { wait_for(kMove, 1); });
  budget.note_full(false);
  budget.note_full(false);
  EXPECT_TRUE(woken.empty());
  check_disk();
  EXPECT_EQ(woken.size(), 1U);
}

}  // namespace
}  // namespace leveret::queue::store::disk_budget_test
