#include "server/frontends/amqp/ack_timeouts.h"

#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <set>
#include <vector>

namespace leveret::server {
namespace {

constexpr QueueId kQueue{1, 1, 0};

class AckTimeoutsTest : public testing::Test {
 protected:
  std::uint64_t deliver(ConsumerKey consumer, QueueId queue = kQueue) {
    unacked_.add({++tag_, queue, MessageSeq(tag_), consumer, 0, false});
    return tag_;
  }
  void ack(std::uint64_t tag) {
    std::vector<UnackedDeliveries::Entry> taken;
    ASSERT_TRUE(unacked_.take(tag, &taken));
  }
  // 0: none.
  std::uint64_t overdue_after(MonotonicMs ms) {
    now_ += ms;
    timeouts_.mark(now_, tag_);
    const auto overdue = timeouts_.find_overdue(now_, unacked_);
    return overdue ? overdue->delivery_tag : 0;
  }

  MonotonicMs now_ = 1000;
  std::uint64_t tag_ = 0;
  UnackedDeliveries unacked_;
  AckTimeouts timeouts_;
};

TEST_F(AckTimeoutsTest, ADeliveryIsOverdueWhenItsTimeHasPassedSinceTheMarkBehindIt) {
  timeouts_.watch_consumer(1, {100, "c", "q"});
  const auto tag = deliver(1);
  EXPECT_EQ(overdue_after(0), 0u);
  EXPECT_EQ(overdue_after(99), 0u);
  EXPECT_EQ(overdue_after(1), tag);
  EXPECT_EQ(timeouts_.find_overdue(now_, unacked_)->watch.consumer_tag, "c");
}

TEST_F(AckTimeoutsTest, WhatWasAcknowledgedInTimeIsNotOverdue) {
  timeouts_.watch_consumer(1, {100, "c", "q"});
  const auto first = deliver(1);
  overdue_after(0);
  overdue_after(60);
  const auto second = deliver(1);
  overdue_after(0);
  ack(first);
  EXPECT_EQ(overdue_after(99), 0u);
  EXPECT_EQ(overdue_after(1), second);
}

TEST_F(AckTimeoutsTest, EachConsumerHasItsOwnTimeout) {
  timeouts_.watch_consumer(1, {1000, "slow", "q"});
  timeouts_.watch_consumer(2, {100, "fast", "q"});
  deliver(1);
  deliver(3);  // without a timeout
  const auto fast = deliver(2);
  overdue_after(0);
  EXPECT_EQ(overdue_after(100), fast);
  ack(fast);
  EXPECT_EQ(overdue_after(899), 0u);
  EXPECT_EQ(overdue_after(1), 1u);
}

TEST_F(AckTimeoutsTest, DeliveriesByGetCountByTheirQueue) {
  timeouts_.watch_gets(kQueue, {100, "", "q"});
  deliver(0, {2, 1, 0});
  const auto tag = deliver(0);
  overdue_after(0);
  EXPECT_EQ(overdue_after(100), tag);
}

TEST_F(AckTimeoutsTest, ACancelledConsumersDeliveriesAreStillWatched) {
  timeouts_.watch_consumer(1, {100, "c", "q"});
  const auto tag = deliver(1);
  overdue_after(0);
  timeouts_.consumer_gone(1);
  EXPECT_EQ(overdue_after(100), tag);
  timeouts_.reset();
  EXPECT_FALSE(timeouts_.find_overdue(now_, unacked_));
}

TEST_F(AckTimeoutsTest, AConsumerThatGotNothingIsForgottenAtOnce) {
  timeouts_.watch_consumer(1, {500, "c", "q"});
  EXPECT_EQ(timeouts_.interval_ms(), 50);
  timeouts_.consumer_gone(1);
  EXPECT_EQ(timeouts_.interval_ms(), 1000);
}

TEST_F(AckTimeoutsTest, ATimeoutMayChangeAndGo) {
  timeouts_.watch_consumer(1, {100, "c", "q"});
  const auto tag = deliver(1);
  overdue_after(0);
  timeouts_.watch_consumer(1, {500, "c", "q"});
  EXPECT_EQ(overdue_after(499), 0u);
  EXPECT_EQ(overdue_after(1), tag);
  timeouts_.watch_consumer(1, {0, "c", "q"});
  EXPECT_EQ(overdue_after(100000), 0u);
}

TEST_F(AckTimeoutsTest, TheIntervalIsATenthOfTheShortestAndASecondAtMost) {
  EXPECT_EQ(timeouts_.interval_ms(), 1000);
  timeouts_.watch_consumer(1, {1800000, "c", "q"});
  EXPECT_EQ(timeouts_.interval_ms(), 1000);
  timeouts_.watch_gets(kQueue, {500, "", "q"});
  EXPECT_EQ(timeouts_.interval_ms(), 50);
  timeouts_.watch_consumer(2, {1, "c", "q"});
  EXPECT_EQ(timeouts_.interval_ms(), 10);
}

TEST_F(AckTimeoutsTest, MarksStayFewAndStillFindWhatIsOverdue) {
  timeouts_.watch_consumer(1, {10000000, "c", "q"});
  const auto tag = deliver(1);
  overdue_after(0);
  for (int i = 0; i < 9000; ++i) {
    deliver(3);
    ASSERT_EQ(overdue_after(1000), 0u);
    ASSERT_LE(timeouts_.mark_count(), 4097u);
  }
  EXPECT_EQ(overdue_after(1100000), tag);
  ack(tag);
  timeouts_.forget_before(tag_);
  EXPECT_LE(timeouts_.mark_count(), 1u);
}

RC_GTEST_PROP(AckTimeouts, FindsNothingEarlyAndEverythingATickLate, ()) {
  constexpr MonotonicMs kTick = 10;
  const std::map<ConsumerKey, std::int64_t> timeout_of{{1, 100}, {2, 250}, {3, 0}};
  AckTimeouts timeouts;
  for (const auto& [key, ms] : timeout_of) timeouts.watch_consumer(key, {ms, "c", "q"});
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
        unacked.add({++last, kQueue, MessageSeq(last), consumer, 0, false});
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
    timeouts.mark(now, last);
    if (!alive.empty()) timeouts.forget_before(alive.begin()->first);
    const auto found = timeouts.find_overdue(now, unacked);
    std::set<std::uint64_t> may;
    std::set<std::uint64_t> must;
    for (const auto& [tag, delivery] : alive) {
      const std::int64_t ms = timeout_of.at(delivery.first);
      if (ms == 0) continue;
      if (now - delivery.second >= ms) may.insert(tag);
      if (now - delivery.second >= ms + kTick) must.insert(tag);
    }
    RC_ASSERT(!found || may.contains(found->delivery_tag));
    RC_ASSERT(found || must.empty());
    if (!found) continue;
    std::vector<UnackedDeliveries::Entry> taken;
    RC_ASSERT(unacked.take(found->delivery_tag, &taken));
    alive.erase(found->delivery_tag);
  }
}

}  // namespace
}  // namespace leveret::server
