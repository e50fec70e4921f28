#include "server/core/clients/consume/ack_timeouts.h"

#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <set>
#include <vector>

namespace leveret::server::ack_timeouts_test {
namespace {

constexpr QueueId kQueue{1, 1, 0};

class AckTimeoutsTest : public testing::Test {
 protected:
  std::uint64_t deliver(ConsumerKey consumer, QueueId queue = kQueue) {
    unacked_.add({++tag_, queue, MessageSeq(tag_), consumer, 0, static_cast<std::uint32_t>(now_)});
    return tag_;
  }
  void ack(std::uint64_t tag) {
    std::vector<UnackedDeliveries::Entry> taken;
    ASSERT_TRUE(unacked_.take(tag, &taken));
  }
  // 0: none.
  std::uint64_t overdue_after(MonotonicMs ms) {
    now_ += ms;
    const auto overdue = timeouts_.find_overdue(now_, unacked_);
    return overdue ? overdue->delivery_tag : 0;
  }

  MonotonicMs now_ = 1000;
  std::uint64_t tag_ = 0;
  UnackedDeliveries unacked_;
  AckTimeouts timeouts_;
};

TEST_F(AckTimeoutsTest, ADeliveryIsOverdueWhenItsTimeHasPassed) {
  timeouts_.watch(1, kQueue, {100, "c", "q"});
  const auto tag = deliver(1);
  EXPECT_EQ(overdue_after(0), 0u);
  EXPECT_EQ(overdue_after(99), 0u);
  EXPECT_EQ(overdue_after(1), tag);
  EXPECT_EQ(timeouts_.find_overdue(now_, unacked_)->watch.consumer_tag, "c");
}

TEST_F(AckTimeoutsTest, WhatWasAcknowledgedInTimeIsNotOverdue) {
  timeouts_.watch(1, kQueue, {100, "c", "q"});
  const auto first = deliver(1);
  overdue_after(60);
  const auto second = deliver(1);
  ack(first);
  EXPECT_EQ(overdue_after(99), 0u);
  EXPECT_EQ(overdue_after(1), second);
}

TEST_F(AckTimeoutsTest, EachConsumerHasItsOwnTimeout) {
  timeouts_.watch(1, kQueue, {1000, "slow", "q"});
  timeouts_.watch(2, kQueue, {100, "fast", "q"});
  deliver(1);
  deliver(3);  // without a timeout
  const auto fast = deliver(2);
  EXPECT_EQ(overdue_after(100), fast);
  ack(fast);
  EXPECT_EQ(overdue_after(899), 0u);
  EXPECT_EQ(overdue_after(1), 1u);
}

TEST_F(AckTimeoutsTest, DeliveriesByGetCountByTheirQueue) {
  timeouts_.watch(0, kQueue, {100, "", "q"});
  deliver(0, {2, 1, 0});
  const auto tag = deliver(0);
  EXPECT_EQ(overdue_after(100), tag);
}

TEST_F(AckTimeoutsTest, OnlyTheConsumersThatAreGoneAreForgotten) {
  timeouts_.watch(1, kQueue, {100, "gone", "q"});
  timeouts_.watch(2, kQueue, {500, "c", "q"});
  timeouts_.forget_if([](ConsumerKey key) { return key == 1; });
  EXPECT_EQ(timeouts_.interval_ms(), 50);
}

TEST_F(AckTimeoutsTest, ATimeoutMayChangeAndGo) {
  timeouts_.watch(1, kQueue, {100, "c", "q"});
  const auto tag = deliver(1);
  timeouts_.watch(1, kQueue, {500, "c", "q"});
  EXPECT_EQ(overdue_after(499), 0u);
  EXPECT_EQ(overdue_after(1), tag);
  timeouts_.watch(1, kQueue, {0, "c", "q"});
  EXPECT_EQ(overdue_after(100000), 0u);
}

TEST_F(AckTimeoutsTest, TheIntervalIsATenthOfTheShortestAndASecondAtMost) {
  EXPECT_EQ(timeouts_.interval_ms(), 1000);
  timeouts_.watch(1, kQueue, {1800000, "c", "q"});
  EXPECT_EQ(timeouts_.interval_ms(), 1000);
  timeouts_.watch(0, kQueue, {500, "", "q"});
  EXPECT_EQ(timeouts_.interval_ms(), 50);
  timeouts_.watch(2, kQueue, {1, "c", "q"});
  EXPECT_EQ(timeouts_.interval_ms(), 10);
}

TEST_F(AckTimeoutsTest, TheTimeStampsMayWrapAround) {
  now_ = MonotonicMs{UINT32_MAX} - 50;
  timeouts_.watch(1, kQueue, {100, "c", "q"});
  const auto tag = deliver(1);
  EXPECT_EQ(overdue_after(99), 0u);
  EXPECT_EQ(overdue_after(1), tag);
}

RC_GTEST_PROP(AckTimeouts, FindsNothingEarlyAndNothingLate, ()) {
  constexpr MonotonicMs kTick = 10;
  const std::map<ConsumerKey, std::int64_t> timeout_of{{1, 100}, {2, 250}, {3, 0}};
  AckTimeouts timeouts;
  for (const auto& [key, ms] : timeout_of) timeouts.watch(key, kQueue, {ms, "c", "q"});
  UnackedDeliveries unacked;
  std::map<std::uint64_t, std::pair<ConsumerKey, MonotonicMs>> alive;
  std::uint64_t last = 0;
  MonotonicMs now = 0;
  for (int step = 0; step < 200; ++step) {
    // Between two ticks: deliveries and acknowledgements.
    const auto count = *rc::gen::inRange<std::size_t>(0, 12);
    const auto actions = *rc::gen::container<std::vector<int>>(count, rc::gen::inRange(0, 6));
    for (const int action : actions) {
      if (action < 3) {
        const auto consumer = static_cast<ConsumerKey>(action + 1);
        unacked.add(
            {++last, kQueue, MessageSeq(last), consumer, 0, static_cast<std::uint32_t>(now)});
        alive[last] = {consumer, now};
      } else if (!alive.empty()) {
        auto at = alive.begin();
        std::advance(at, *rc::gen::inRange<std::size_t>(0, alive.size()));
        std::vector<UnackedDeliveries::Entry> taken;
        RC_ASSERT(unacked.take(at->first, &taken));
        alive.erase(at);
      }
    }
    now += kTick;
    const auto found = timeouts.find_overdue(now, unacked);
    std::set<std::uint64_t> may;
    for (const auto& [tag, delivery] : alive) {
      const std::int64_t ms = timeout_of.at(delivery.first);
      if (ms == 0) continue;
      if (now - delivery.second >= ms) may.insert(tag);
    }
    RC_ASSERT(!found || may.contains(found->delivery_tag));
    RC_ASSERT(found || may.empty());
    if (!found) continue;
    std::vector<UnackedDeliveries::Entry> taken;
    RC_ASSERT(unacked.take(found->delivery_tag, &taken));
    alive.erase(found->delivery_tag);
  }
}

}  // namespace
}  // namespace leveret::server::ack_timeouts_test
