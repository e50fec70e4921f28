#include "server/runtime/http/fair_queue.h"

#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace leveret::server::fair_queue_test {
namespace {

using Numbers = std::vector<std::uint64_t>;

void add_waiters(FairQueue& queue, const std::string& owner, const Numbers& numbers) {
  for (const std::uint64_t number : numbers) ASSERT_TRUE(queue.add(owner, ConnectionId(number)));
}

Numbers take_free_slots(FairQueue& queue) {
  Numbers taken;
  while (const auto id = queue.take()) taken.push_back(id->value);
  return taken;
}

TEST(FairQueue, AnOwnerGetsItsShareInOrderAndNoMore) {
  FairQueue queue(/*slots=*/4, /*share=*/2);
  add_waiters(queue, "a", {1, 2, 3, 4});
  EXPECT_EQ(take_free_slots(queue), (Numbers{1, 2}));
  queue.release("a");
  EXPECT_EQ(take_free_slots(queue), Numbers{3});
}

TEST(FairQueue, AFreeSlotGoesToTheOwnerThatHoldsTheFewest) {
  FairQueue queue(/*slots=*/3, /*share=*/3);
  add_waiters(queue, "a", {1, 2, 3, 4});
  EXPECT_EQ(take_free_slots(queue), (Numbers{1, 2, 3}));
  add_waiters(queue, "b", {11, 12});
  EXPECT_EQ(take_free_slots(queue), Numbers{});
  queue.release("a");
  EXPECT_EQ(take_free_slots(queue), Numbers{11});
  queue.release("b");
  EXPECT_EQ(take_free_slots(queue), Numbers{12});
}

TEST(FairQueue, OwnersThatHoldTheSameNumberTakeTurns) {
  FairQueue queue(/*slots=*/1, /*share=*/1);
  // The order of arrival counts, and not the order of names.
  const std::vector<std::string> owners{"c", "a", "b"};
  for (std::uint64_t i = 0; i < 3; ++i) add_waiters(queue, owners[i], {i, i + 3});
  for (std::uint64_t i = 0; i < 6; ++i) {
    ASSERT_EQ(take_free_slots(queue), Numbers{i});
    queue.release(owners[i % 3]);
  }
  EXPECT_EQ(take_free_slots(queue), Numbers{});
}

TEST(FairQueue, ARemovedConnectionGetsNoSlot) {
  FairQueue queue(/*slots=*/4, /*share=*/4);
  add_waiters(queue, "a", {1, 2, 3});
  add_waiters(queue, "b", {11});
  queue.remove("a", ConnectionId(2));
  queue.remove("b", ConnectionId(11));
  EXPECT_EQ(take_free_slots(queue), (Numbers{1, 3}));
}

TEST(FairQueue, TheWaitingLimitAppliesToEachOwner) {
  FairQueue queue(/*slots=*/1, /*share=*/1);
  for (std::uint64_t i = 0; i < FairQueue::kWaitingMax; ++i) add_waiters(queue, "a", {i});
  EXPECT_FALSE(queue.add("a", ConnectionId(5000)));
  EXPECT_TRUE(queue.add("b", ConnectionId(5001)));
  EXPECT_EQ(take_free_slots(queue), Numbers{0});
  EXPECT_TRUE(queue.add("a", ConnectionId(5000)));
}

}  // namespace
}  // namespace leveret::server::fair_queue_test
