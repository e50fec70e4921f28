// What selectors, groups and retries cost, and the cases that the model leaves out.
#include <algorithm>
#include <array>
#include <functional>
#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "queue/memory/memory_count.h"
#include "tests/unit/queue/selecting_queue.h"
#include "tests/unit/queue/selection_rig.h"

namespace leveret::queue::test::selection_test {
namespace {

config::QueueSettings grouped() {
  config::QueueSettings settings;
  settings.group_by = "exchange";
  return settings;
}

constexpr std::uint64_t kBacklog = 20'000;

TEST(Selection, UnwantedMessagesOnTheDiskAreReadOnceAndEvaluatedOnce) {
  SelectingQueue q;
  for (std::uint64_t i = 0; i < kBacklog; ++i) q.publish("blue");
  const std::uint64_t pages = q.page_writes;
  q.consume("routing_key = 'red'");
  q.consume("routing_key  =  'red'");
  for (std::uint64_t i = 1; i <= 10; ++i) {
    q.publish("red");
    EXPECT_EQ(q.run(), Delivered{kBacklog + i});
  }
  EXPECT_EQ(q.reader.evaluations, kBacklog + 10);
  EXPECT_EQ(q.counts().unmatched, kBacklog);
  EXPECT_FALSE(q.queue.has_backlog());
  EXPECT_LT(q.page_reads, pages * 3 / 2);
  EXPECT_LT(q.page_writes, pages * 3 / 2);
  EXPECT_LT(q.peak_bytes, 3 * SelectingQueue::kBudget);
}

TEST(Selection, AScanStopsWhenItsTimeIsUsedUpAndContinuesWhereItWas) {
  SelectingQueue q;
  for (int i = 0; i < 99; ++i) q.publish("blue");
  q.publish("red");
  q.consume("routing_key = 'red'");
  int pumps = 0;
  do {
    q.reader.allow(500);
    q.queue.pump(q.now, 100, &q.effects);
    ++pumps;
  } while (q.queue.take_wake_up());
  EXPECT_GT(pumps, 10);
  EXPECT_EQ(q.run(), Delivered{100});
  EXPECT_EQ(q.reader.evaluations, 100U);
}

TEST(Selection, RulesTakeTurnsAndAHigherPriorityGoesFirst) {
  SelectingQueue q;
  const ConsumerId red = q.consume("routing_key = 'red'");
  const ConsumerId any = q.consume("");
  const ConsumerId first = q.consume("routing_key <> 'blue'", {.prefetch = 1, .priority = 5});
  for (int i = 0; i < 5; ++i) q.publish("red");
  EXPECT_EQ(q.receivers, (std::vector{first, red, any, red, any}));
}

TEST(Selection, ARuleThatIsTooCostlyForAMessagePassesOverIt) {
  SelectingQueue q;
  q.consume("routing_key <> 'blue'");
  q.publish("costly");
  q.publish("red");
  EXPECT_EQ(q.run(), Delivered{2});
  EXPECT_EQ(q.counts().too_costly, 1U);
}

TEST(Selection, AMessageWithoutTimeToLiveReachesAWaitingConsumerBehindUnwantedOnes) {
  SelectingQueue q;
  q.consume("routing_key = 'red'");
  q.publish("blue");
  q.publish("red", "", 0);
  q.reader.allow(0);
  q.publish("red", "", 0);
  q.publish("blue", "", 0);
  q.reader.allow(UINT64_MAX);
  EXPECT_EQ(q.run(), (Delivered{2, 3}));
  EXPECT_EQ(q.queue.counts().ready, 1U);
}

TEST(Selection, EndsWithTheLastSelectorOnceTheQueueHasBeenEmpty) {
  SelectingQueue q;
  q.queue.remove_consumer(q.consume("routing_key = 'red'"), q.now, &q.effects);
  q.publish("blue");
  EXPECT_FALSE(q.queue.selection_counts());
}

// Consumer i takes the colour "i".
void add_numbered_consumers(SelectingQueue& q, std::uint64_t count, const ConsumerSpec& spec = {}) {
  for (std::uint64_t i = 0; i < count; ++i)
    q.consume("routing_key = '" + std::to_string(i) + "'", spec);
}

TEST(SharedScan, AMessageIsReadOnceHoweverManyRulesThereAre) {
  SelectingQueue q;
  add_numbered_consumers(q, 500);
  q.publish("unwanted");
  for (int i = 0; i < 500; ++i) q.publish(std::to_string(i));
  EXPECT_EQ(q.run().size(), 500U);
  EXPECT_TRUE(std::ranges::is_sorted(q.receivers, std::less<>()));
  EXPECT_EQ(q.reader.evaluations, 501U);
  EXPECT_EQ(q.counts().unmatched, 1U);
  EXPECT_FALSE(q.queue.has_backlog());
}

TEST(SharedScan, BusyConsumersThatStartOnABacklogComeToShareIt) {
  constexpr std::uint64_t kMessages = 2000;
  SelectingQueue q;
  for (std::uint64_t i = 0; i < kMessages; ++i) q.publish(std::to_string(i % 100));
  add_numbered_consumers(q, 100, {.prefetch = 1});
  for (std::uint64_t done = 0; done < kMessages; done += 100) {
    const Delivered round = q.run();
    ASSERT_EQ(round.size(), 100U);
    ASSERT_EQ(std::ranges::max(round), done + 100);
    for (const std::uint64_t seq : round) q.ack(seq);
  }
  EXPECT_LT(q.reader.evaluations, 10 * kMessages);
}

TEST(SharedScan, AConsumerThatFallsFarBehindGetsItsMessagesInOrder) {
  constexpr std::uint64_t kMessages = 1500;
  for (const bool has_time_to_offer : {true, false}) {
    SelectingQueue q;
    add_numbered_consumers(q, 5, {.prefetch = 1});
    if (!has_time_to_offer) q.reader.allow(0);
    for (std::uint64_t i = 0; i < kMessages; ++i) q.publish("0");
    q.publish("1");
    q.reader.allow(UINT64_MAX);
    ASSERT_EQ(q.run(), (Delivered{1, kMessages + 1}));
    q.reject(1);
    for (std::uint64_t seq = 1; seq <= kMessages; ++seq) {
      ASSERT_EQ(q.run(), Delivered{seq});
      q.ack(seq);
    }
  }
}

TEST(SharedScan, RulesTakeTurnsAndAHigherPriorityGoesFirst) {
  for (const bool has_time_to_offer : {true, false}) {
    SelectingQueue q;
    add_numbered_consumers(q, 5);
    const ConsumerId red = q.consume("routing_key = 'red'");
    const ConsumerId any = q.consume("");
    const ConsumerId first = q.consume("routing_key <> 'blue'", {.prefetch = 1, .priority = 5});
    if (!has_time_to_offer) q.reader.allow(0);
    for (int i = 0; i < 5; ++i) q.publish("red");
    q.reader.allow(UINT64_MAX);
    q.run();
    EXPECT_EQ(q.receivers, (std::vector{first, red, any, red, any}));
  }
}

TEST(SharedScan, ACostlyRuleDoesNotKeepAMessageFromTheOthers) {
  SelectingQueue q;
  add_numbered_consumers(q, 5);
  q.consume("exchange = 'cheap'");
  q.publish("costly", "cheap");
  EXPECT_EQ(q.run(), Delivered{1});
}

TEST(Groups, ALongGroupOnTheDiskDoesNotHoldUpTheOthers) {
  SelectingQueue q(grouped());
  for (std::uint64_t i = 0; i < kBacklog; ++i) q.publish("red", "busy");
  q.publish("red", "quiet");
  const std::uint64_t pages = q.page_writes;
  q.consume("");
  EXPECT_EQ(q.run(), (Delivered{1, kBacklog + 1}));
  for (std::uint64_t seq = 1; seq < kBacklog; ++seq) {
    q.ack(seq);
    ASSERT_EQ(q.run(), Delivered{seq + 1});
  }
  EXPECT_LT(q.page_reads, 4 * pages);
  EXPECT_LT(q.peak_bytes, 3 * SelectingQueue::kBudget);
}

TEST(Groups, MemoryDoesNotGrowWithKeysOrWithFollowersThatHaveLeft) {
  config::QueueSettings settings = grouped();
  settings.max_length = 10;
  SelectingQueue q(settings);
  q.consume("");
  q.publish("red", "stuck");
  ASSERT_EQ(q.run(), Delivered{1});
  const std::int64_t before = MemoryCount::total();
  for (std::uint64_t i = 0; i < 2 * kBacklog; ++i) {
    q.publish("red", "stuck");
    q.publish("red", std::to_string(i));
    q.ack(q.queue.last_seq());
  }
  EXPECT_EQ(q.run().size(), 2 * kBacklog);
  EXPECT_EQ(q.counts().groups, 1U);
  EXPECT_LT(MemoryCount::total() - before, 128 * 1024);
}

TEST(Groups, MessagesThatWereUnackedBeforeThePolicyBlockTheirGroup) {
  SelectingQueue q;
  q.consume("");
  q.publish("red", "a");
  q.publish("red", "a");
  ASSERT_EQ(q.run(), (Delivered{1, 2}));
  q.queue.apply_settings(grouped(), q.now, &q.effects);
  q.publish("red", "a");
  q.reject(2);
  EXPECT_EQ(q.run(), Delivered{});
  q.ack(1);
  EXPECT_EQ(q.run(), Delivered{2});
  q.ack(2);
  EXPECT_EQ(q.run(), Delivered{3});
}

TEST(Groups, SurviveAChangeOfThePriorityLevels) {
  config::QueueSettings settings = grouped();
  settings.implicit_priorities = true;
  SelectingQueue q(settings);
  q.consume("");
  q.publish("red", "a");
  q.queue.apply_settings(grouped(), q.now, &q.effects);
  q.publish("red", "a");
  q.reject(1);
  EXPECT_EQ(q.run(), (Delivered{1, 1}));
  q.queue.purge(&q.effects);
  q.publish("red", "a");
  EXPECT_EQ(q.run(), Delivered{});
  q.ack(1);
  EXPECT_EQ(q.run(), Delivered{3});
}

TEST(Groups, ACorruptPageDoesNotBlockItsGroups) {
  SelectingQueue q(grouped());
  for (std::uint64_t i = 0; i < 2000; ++i) q.publish("red", "a");
  q.consume("");
  Delivered next = q.run();
  std::uint64_t lost = 0;
  q.queue.pages().for_each_page([&](const Page& page) {
    if (page.resident || lost > 0) return;
    lost = page.count;
    q.disk.lose(page.number);
  });
  ASSERT_GT(lost, 0U);
  std::uint64_t received = 0;
  for (; !next.empty(); next = q.run(), ++received) q.ack(next.at(0));
  EXPECT_EQ(received, 2000 - lost);
}

TEST(Groups, NumbersAndTheirTextsAreTheSameKey) {
  using config::rule::Value;
  EXPECT_EQ(group_key(Value::of_integer(42)), group_key(Value::of_text("42")));
  EXPECT_EQ(group_key(Value::of_real(4e6)), group_key(Value::of_text("4000000")));
  EXPECT_EQ(group_key(Value::of_real(0.5)), group_key(Value::of_text("0.5")));
  EXPECT_NE(group_key(Value::of_integer(INT64_MAX)), group_key(Value::of_integer(INT64_MAX - 1)));
  EXPECT_FALSE(group_key(Value()));
}

TEST(Retries, ABacklogThatWaitsGoesToTheDiskAndComesBackInOrder) {
  config::QueueSettings settings;
  settings.retry_type = config::RetryType::kAll;
  settings.retry_min_ms = 1000;
  SelectingQueue q(settings);
  for (std::uint64_t i = 0; i < kBacklog; ++i) q.publish("red");
  const ConsumerId failing = q.consume("", {.prefetch = 50});
  for (Delivered seqs = q.run(); !seqs.empty(); seqs = q.run()) {
    for (const std::uint64_t seq : seqs) q.reject(seq);
  }
  EXPECT_EQ(q.counts().delayed, kBacklog);
  q.queue.remove_consumer(failing, q.now, &q.effects);
  q.consume("", {.no_ack = true});
  const std::uint64_t reads = q.page_reads;
  q.advance(999);
  EXPECT_EQ(q.run(), Delivered{});
  EXPECT_EQ(q.page_reads, reads);
  q.advance(1);
  const Delivered again = q.run();
  EXPECT_EQ(again.size(), kBacklog);
  EXPECT_TRUE(std::ranges::is_sorted(again));
  EXPECT_LT(q.peak_bytes, 3 * SelectingQueue::kBudget);
}

TEST(Retries, MessagesThatReturnIntoTheMiddleOfPagesDoNotPileUpInMemory) {
  SelectingQueue q;
  for (std::uint64_t i = 0; i < kBacklog; ++i) q.publish(i % 4 == 0 ? "red" : "blue");
  const ConsumerId red = q.consume("routing_key = 'red'");
  const Delivered held = q.run();
  ASSERT_EQ(held.size(), kBacklog / 4);
  q.queue.remove_consumer(red, q.now, &q.effects);
  for (const std::uint64_t seq : held) q.reject(seq);
  for (int i = 0; i < 100; ++i) q.run();
  EXPECT_LT(q.queue.storage().bytes_in_memory(), 2 * SelectingQueue::kBudget);
  q.consume("", {.no_ack = true});
  const Delivered all = q.run();
  EXPECT_EQ(all.size(), kBacklog);
  EXPECT_TRUE(std::ranges::is_sorted(all));
}

}  // namespace
}  // namespace leveret::queue::test::selection_test
