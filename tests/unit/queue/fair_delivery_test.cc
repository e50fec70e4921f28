// What fair delivery costs, and the timing of rates and backoffs on a simulated clock.
#include <algorithm>
#include <cmath>
#include <deque>
#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "queue/selection/place_list.h"
#include "queue/selection/read_allowance.h"
#include "tests/unit/queue/selecting_queue.h"

namespace leveret::queue::test::fair_delivery_test {
namespace {

config::QueueSettings taking_turns(std::uint64_t concurrency) {
  config::QueueSettings settings;
  settings.group_by = "exchange";
  settings.group_concurrency = concurrency;
  return settings;
}

config::QueueSettings paced_at(double rate) {
  config::QueueSettings settings;
  settings.delivery_rate = rate;
  return settings;
}

RC_GTEST_PROP(PlaceList, ReturnsWhatWasPushed, ()) {
  PlaceList list;
  std::deque<MessagePlace> expected;
  const auto pop = [&] {
    const MessagePlace place = list.pop_front();
    RC_ASSERT((place.seq == expected.front().seq && place.level == expected.front().level));
    expected.pop_front();
  };
  std::uint64_t seq = 0;
  for (const std::uint32_t step : *rc::gen::arbitrary<std::vector<std::uint32_t>>()) {
    seq += step % 2 == 0 ? 1 : step;
    expected.push_back(MessagePlace::of(seq, step % 5 == 0 ? step % 256 : 0));
    list.push_back(expected.back());
    if (step % 3 == 0) pop();
  }
  while (!list.empty()) pop();
  RC_ASSERT(expected.empty());
}

TEST(PlaceList, ARunTakesAFewBytes) {
  PlaceList list;
  for (std::uint64_t seq = 1; seq < 100'000; ++seq) list.push_back(MessagePlace::of(seq, 0));
  list.push_back(MessagePlace::of(200'000, 0));
  EXPECT_LT(list.encoded_bytes(), 8U);
}

TEST(FairDelivery, ASmallGroupInsideABacklogOnTheDiskGetsEverySecondTurn) {
  for (const bool from_the_start : {true, false}) {
    SelectingQueue q(from_the_start ? taking_turns(0) : config::QueueSettings());
    for (int seq = 1; seq <= 10'000; ++seq) q.publish("", seq % 3000 == 0 ? "small" : "big");
    const std::uint64_t pages = q.page_writes;
    q.queue.apply_settings(taking_turns(0), q.now, &q.effects);
    q.consume("", {.prefetch = 8});
    EXPECT_EQ(q.run(), (Delivered{1, 3000, 2, 6000, 3, 9000, 4, 5}));
    EXPECT_LE(q.page_reads, (from_the_start ? 0 : pages) + 10);
    EXPECT_LT(q.peak_bytes, 3 * SelectingQueue::kBudget);
  }
}

TEST(FairDelivery, ManyBacklogsOnTheDiskAreNotReadAgainForEachTurn) {
  constexpr std::uint64_t kMessages = 20'000;
  for (const bool in_blocks : {true, false}) {
    SelectingQueue q(taking_turns(1));
    for (std::uint64_t i = 0; i < kMessages; ++i)
      q.publish("", std::to_string(in_blocks ? i / 50 : i % 400));
    const std::uint64_t pages = q.page_writes;
    q.consume("", {.prefetch = 10});
    for (Delivered batch = q.run(); !batch.empty(); batch = q.run()) {
      for (const std::uint64_t seq : batch) q.ack(seq);
    }
    EXPECT_EQ(q.queue.departures().balance().acknowledged, kMessages);
    EXPECT_LT(q.page_reads, 3 * pages);
    EXPECT_LT(q.peak_bytes, 3 * SelectingQueue::kBudget);
  }
}

TEST(ReadAllowance, OnlyAFastQueueWithManyGroupsLosesItsBurst) {
  const auto has_burst = [](std::uint64_t groups, MonotonicMs per_ms) {
    const MessageRef message =
        Message::create({.exchange = "", .routing_key = "", .properties = kNoProperties}, "");
    ReadAllowance allowance({.page_bytes = 1000});
    for (int i = 0; i < 5000; ++i) allowance.note_delivery(*message, groups, 0, i / per_ms);
    Page page;
    page.body_bytes = 100'000;
    allowance.note_read(page);
    return allowance.allows_read();
  };
  EXPECT_TRUE(has_burst(100, 50));
  EXPECT_TRUE(has_burst(10'000, 5));
  EXPECT_FALSE(has_burst(10'000, 50));
}

TEST(FairDelivery, TheIndexIsBoundedWhenEachMessageHasItsOwnKey) {
  SelectingQueue q(taking_turns(1));
  for (int i = 0; i < 10'000; ++i) q.publish("", std::to_string(i));
  q.run();
  EXPECT_LT(q.counts().groups, 5000U);
  q.consume("", {.no_ack = true});
  EXPECT_EQ(q.run().size(), 10'000U);
}

TEST(FairDelivery, AGroupKeepsItsTurnWhileALimitDropsItsOldestMessages) {
  config::QueueSettings settings = taking_turns(0);
  settings.max_length = 3;
  SelectingQueue q(settings);
  q.consume("routing_key = 'none'");
  for (const char* group : {"a", "a", "b", "b"}) {
    q.publish("", group);
    q.run();
  }
  q.consume("");
  EXPECT_EQ(q.run(), (Delivered{2, 3, 4}));
}

TEST(FairDelivery, UnackedAndWaitingMessagesCountWhenGroupsAreFormed) {
  SelectingQueue q;
  q.settings.retry_type = config::RetryType::kAll;
  q.settings.retry_min_ms = 100;
  q.queue.apply_settings(q.settings, q.now, &q.effects);
  q.consume("");
  for (int i = 0; i < 2; ++i) q.publish("", "a");
  EXPECT_EQ(q.run(), (Delivered{1, 2}));
  q.reject(2);
  q.settings.group_by = "exchange";
  q.settings.group_concurrency = 2;
  q.queue.apply_settings(q.settings, q.now, &q.effects);
  q.publish("", "a");
  EXPECT_EQ(q.run(), Delivered{});
  q.advance(100);
  EXPECT_EQ(q.run(), Delivered{2});
  q.ack(1);
  EXPECT_EQ(q.run(), Delivered{3});
}

TEST(DeliveryRate, IsNearlyReachedAndNeverExceededAlthoughTimersRunLate) {
  for (const double rate : {0.25, 7.0, 300.0, 2500.0}) {
    SelectingQueue q(paced_at(rate));
    const auto per_second = static_cast<std::size_t>(std::ceil(rate));
    for (std::size_t i = 0; i <= 3 * per_second; ++i) q.publish("");
    for (int i = 0; i < 2; ++i) q.consume("", {.no_ack = true});
    std::vector<MonotonicMs> times;
    for (int round = 0; q.queue.counts().ready > 0; ++round) {
      ASSERT_TRUE(q.queue.take_wake_up());
      times.insert(times.end(), q.run().size(), q.now);
      q.advance(q.queue.next_deadline().value_or(q.now) - q.now + round % 4);
    }
    for (std::size_t i = per_second; i < times.size(); ++i)
      ASSERT_GE(times[i] - times[i - per_second], 1000) << rate;
    EXPECT_NEAR(static_cast<double>(times.size() - 1) * 1000 / static_cast<double>(times.back()),
                rate, rate / 100);
    EXPECT_NE(q.receivers[0], q.receivers[1]);
  }
}

TEST(DeliveryRate, AnIdleQueueSavesNothingAndALengthLimitHolds) {
  config::QueueSettings settings = paced_at(10);
  settings.max_length = 2;
  settings.overflow = config::Overflow::kRejectPublish;
  SelectingQueue q(settings);
  q.consume("", {.no_ack = true});
  q.publish("");
  q.advance(60'000);
  for (int i = 0; i < 10; ++i) q.publish("");
  EXPECT_EQ(q.run(), (Delivered{1, 2}));
  EXPECT_EQ(q.queue.counts().ready, 2U);
  EXPECT_EQ(q.queue.next_deadline(), q.now + 100);
}

TEST(RetryBackoff, DoublesUpToTheMaximumWithJitter) {
  config::QueueSettings settings;
  settings.retry_type = config::RetryType::kAll;
  settings.retry_backoff = config::RetryBackoff::kExponential;
  settings.retry_min_ms = 1000;
  settings.retry_max_ms = 20'000;
  for (const std::uint32_t count : {1U, 2U, 3U, 4U, 5U, 64U, UINT32_MAX}) {
    const MonotonicMs shortest = 500 << std::min(count, 5U);
    std::set<MonotonicMs> waits;
    for (std::uint64_t seed = 0; seed < 100; ++seed)
      waits.insert(retry_delay(settings, /*failed=*/true, count, seed));
    EXPECT_GT(waits.size(), 90U);
    EXPECT_GE(*waits.begin(), shortest);
    EXPECT_LE(*waits.rbegin(), shortest * 5 / 4);
  }
}

}  // namespace
}  // namespace leveret::queue::test::fair_delivery_test
