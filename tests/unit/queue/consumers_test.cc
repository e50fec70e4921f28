#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "tests/unit/queue/script.h"

namespace leveret::queue::test::consumers_test {
namespace {

TEST(Consumers, TakeTurns) {
  Script q;
  q.consume("c1");
  q.consume("c2");
  q.consume("c3");
  for (const char* name : {"m1", "m2", "m3", "m4"}) q.publish(name);
  q.expect({"m1 -> c1", "m2 -> c2", "m3 -> c3", "m4 -> c1"});
}

TEST(Consumers, TurnSkipsWhoHasNoCredit) {
  Script q;
  q.consume("c1", {.prefetch = 1});
  q.consume("c2");
  for (const char* name : {"m1", "m2", "m3", "m4"}) q.publish(name);
  q.expect({"m1 -> c1", "m2 -> c2", "m3 -> c2", "m4 -> c2"});
  q.ack("m1");
  q.publish("m5");
  q.publish("m6");
  q.expect({"m5 -> c2", "m6 -> c1"});
}

TEST(Consumers, NeverHoldMoreThanTheirPrefetch) {
  Script q;
  q.consume("c1", {.prefetch = 2});
  for (const char* name : {"m1", "m2", "m3"}) q.publish(name);
  q.expect({"m1 -> c1", "m2 -> c1"});
  q.ack("m2");
  q.pump();
  q.expect_delivered("c1", "m3");
  q.pump();
  q.expect_nothing();
}

TEST(Consumers, HeedAPrefetchThatChangesWhileTheyRun) {
  Script q;
  q.consume("c1", {.prefetch = 1});
  for (const char* name : {"m1", "m2", "m3", "m4"}) q.publish(name);
  q.expect_delivered("c1", "m1");
  q.queue().set_prefetch(ConsumerId(1), 3);
  q.pump();
  q.expect({"m2 -> c1", "m3 -> c1"});
  q.queue().set_prefetch(ConsumerId(1), 1);
  q.ack("m1");
  q.ack("m2");
  q.pump();
  q.expect_nothing();
  q.ack("m3");
  q.pump();
  q.expect_delivered("c1", "m4");
}

TEST(Consumers, EverySettlementGivesCreditBack) {
  Script q;
  q.consume("c1", {.prefetch = 1});
  for (const char* name : {"m1", "m2", "m3", "m4"}) q.publish(name);
  q.expect_delivered("c1", "m1");
  q.reject("m1");
  q.pump();
  q.expect_delivered("c1", "m2");
  q.undeliver("m2");
  q.pump();
  q.expect_delivered("c1", "m2");
  q.requeue({"m2"});
  q.pump();
  q.expect({"m2 -> c1 again count=1"});
}

TEST(Consumers, PausedOneGetsNothingUntilResumed) {
  Script q;
  q.consume("c1");
  q.consume("c2");
  q.pause("c1");
  q.publish("m1");
  q.publish("m2");
  q.expect({"m1 -> c2", "m2 -> c2"});
  q.pause("c2");
  q.publish("m3");
  q.expect_nothing();
  q.resume("c1");
  q.pump();
  q.expect_delivered("c1", "m3");
}

TEST(Consumers, PauseHoldsNoAckConsumersToo) {
  Script q;
  q.consume("c1", {.no_ack = true});
  q.pause("c1");
  q.publish("m1");
  q.expect_counts(1, 0);
  q.resume("c1");
  q.pump();
  q.expect_delivered("c1", "m1");
}

TEST(Consumers, PauseAndResumeTwiceIsTheSameAsOnce) {
  Script q;
  q.consume("c1");
  q.pause("c1");
  q.pause("c1");
  q.resume("c1");
  q.resume("c1");
  q.publish("m1");
  q.expect_delivered("c1", "m1");
}

TEST(Consumers, HigherPriorityGoesFirstUntilItsPrefetchIsFull) {
  Script q;
  q.consume("low", {.priority = -5});
  q.consume("high1", {.prefetch = 1, .priority = 10});
  q.consume("high2", {.prefetch = 1, .priority = 10});
  q.consume("middle", {.prefetch = 1});
  for (const char* name : {"m1", "m2", "m3", "m4", "m5"}) q.publish(name);
  q.expect({"m1 -> high1", "m2 -> high2", "m3 -> middle", "m4 -> low", "m5 -> low"});
  q.ack("m2");
  q.publish("m6");
  q.expect_delivered("high2", "m6");
}

TEST(Consumers, CancelledOnesKeepTheirUnacked) {
  Script q;
  q.consume("c1");
  q.publish("m1");
  q.expect_delivered("c1", "m1");
  q.cancel("c1");
  q.expect_counts(0, 1);
  q.consume("c2", {.prefetch = 1});
  q.ack("m1");
  q.expect_counts(0, 0);
  q.publish("m2");
  q.expect_delivered("c2", "m2");
}

TEST(Consumers, OldDeliveriesOfACancelledOneGiveNobodyCredit) {
  Script q;
  q.consume("c1");
  q.publish("m1");
  q.expect_delivered("c1", "m1");
  q.cancel("c1");
  q.consume("c2", {.prefetch = 1});
  q.publish("m2");
  q.publish("m3");
  q.expect_delivered("c2", "m2");
  q.ack("m1");
  q.pump();
  q.expect_nothing();
}

TEST(Consumers, ExclusiveOneIsKnownWhileItIsThere) {
  Script q;
  EXPECT_FALSE(q.queue().consumers().has_exclusive());
  q.consume("c1", {.exclusive = true});
  EXPECT_TRUE(q.queue().consumers().has_exclusive());
  q.cancel("c1");
  EXPECT_FALSE(q.queue().consumers().has_exclusive());
}

TEST(Consumers, UnknownIdsAreIgnored) {
  Script q([](QueueOptions& o) { o.auto_delete = true; });
  q.queue().pause_consumer(ConsumerId(7));
  q.queue().resume_consumer(ConsumerId(7));
  q.queue().remove_consumer(ConsumerId(7), q.now(), q.effects());
  q.collect();
  q.expect_nothing();
}

TEST(Consumers, EmptyPrioritiesLeaveTheOrderOfTheOthers) {
  Script q;
  for (int priority = 0; priority < 50; ++priority) {
    q.consume("passing", {.priority = priority});
    q.cancel("passing");
  }
  q.consume("c1", {.priority = 3});
  q.consume("c2", {.priority = 4});
  q.publish("m1");
  q.expect_delivered("c2", "m1");
}

TEST(AutoDelete, QueueIsUnusedWhenTheLastConsumerGoes) {
  Script q([](QueueOptions& o) { o.auto_delete = true; });
  q.consume("c1");
  q.consume("c2");
  q.cancel("c1");
  q.expect_nothing();
  q.cancel("c2");
  q.expect({"unused"});
}

TEST(AutoDelete, GetDoesNotMakeAQueueUsed) {
  Script q([](QueueOptions& o) { o.auto_delete = true; });
  EXPECT_EQ(q.get(), "");
  q.expect_nothing();
}

TEST(SingleActive, OnlyTheFirstRegisteredConsumes) {
  Script q([](QueueOptions& o) { o.settings.single_active_consumer = true; });
  q.consume("c1", {.prefetch = 1});
  q.consume("c2", {.priority = 10});
  q.publish("m1");
  q.publish("m2");
  q.expect_delivered("c1", "m1");
  q.ack("m1");
  q.pump();
  q.expect_delivered("c1", "m2");
}

TEST(SingleActive, NextInOrderOfRegistrationTakesOver) {
  Script q([](QueueOptions& o) { o.settings.single_active_consumer = true; });
  q.consume("c1", {.prefetch = 1});
  q.consume("c2");
  q.consume("c3");
  q.publish("m1");
  q.publish("m2");
  q.expect_delivered("c1", "m1");
  q.cancel("c1");
  q.pump();
  q.expect_delivered("c2", "m2");
  q.requeue({"m1"});
  q.pump();
  q.expect({"m1 -> c2 again count=1"});
}

TEST(SingleActive, NextOneWaitsForWhatWasUnderWayToTheLast) {
  Script q([](QueueOptions& o) {
    o.settings.single_active_consumer = true;
    o.settings.max_length = 1;
  });
  q.consume("c1");
  q.consume("c2");
  q.publish("m1");
  q.expect_delivered("c1", "m1");
  q.queue().hold_deliveries(true);
  q.cancel("c1");
  q.publish("m2");
  q.publish("m3", {.expiration_ms = 0});
  q.pump();
  q.advance(5);
  q.expect_nothing();
  q.undeliver("m1");
  q.queue().hold_deliveries(false);
  q.pump();
  q.expect({"m1 -> c2", "m2 -> c2", "m3 -> c2"});
}

TEST(SingleActive, OneThatWaitsMayLeaveUnnoticed) {
  Script q([](QueueOptions& o) { o.settings.single_active_consumer = true; });
  q.consume("c1");
  q.consume("c2");
  q.consume("c3");
  q.cancel("c2");
  q.publish("m1");
  q.expect_delivered("c1", "m1");
  q.cancel("c1");
  q.publish("m2");
  q.expect_delivered("c3", "m2");
}

TEST(SingleActive, PausedActiveOneIsNotReplaced) {
  Script q([](QueueOptions& o) { o.settings.single_active_consumer = true; });
  q.consume("c1");
  q.consume("c2");
  q.pause("c1");
  q.publish("m1");
  q.expect_nothing();
  q.resume("c1");
  q.pump();
  q.expect_delivered("c1", "m1");
}

// Each costs every message that looks for a consumer.
TEST(ConsumerSet, ForgetsAPriorityWithItsLastConsumer) {
  ConsumerSet consumers(false);
  const auto add = [&consumers](std::int32_t priority) {
    QueueConsumer consumer;
    consumer.priority = priority;
    return consumers.add(std::move(consumer)).id;
  };
  const ConsumerId first = add(7);
  const ConsumerId second = add(7);
  for (std::int32_t priority = 10; priority < 100; ++priority) consumers.remove(add(priority));
  EXPECT_EQ(consumers.priorities(), 1u);
  consumers.remove(first);
  ASSERT_NE(consumers.next(), nullptr);
  EXPECT_EQ(consumers.next()->id, second);
  consumers.remove(second);
  EXPECT_EQ(consumers.priorities(), 0u);
  EXPECT_EQ(consumers.next(), nullptr);
}

// Whether a relay would be possible, and to whom: the consumer whose cookie this is.
class Relay : public testing::Test {
 protected:
  void* consumer(const std::string& name, ConsumerSpec spec) {
    spec.cookie = &cookies_[name];
    queue_.add_consumer(spec, 0);
    return spec.cookie;
  }
  void publish() { queue_.publish(make_message("m"), 0, &effects_); }
  MessageQueue& make(const config::QueueSettings& settings) {
    QueueOptions options;
    options.settings = settings;
    return *(limited_ = std::make_unique<MessageQueue>(options, 0));
  }

  std::map<std::string, int> cookies_;
  Effects effects_;
  MessageQueue queue_{QueueOptions{}, 0};
  std::unique_ptr<MessageQueue> limited_;
};

TEST_F(Relay, NeedsAConsumerThatDoesNotAcknowledge) {
  EXPECT_EQ(queue_.relay_target(), nullptr);
  void* c1 = consumer("c1", {.no_ack = true});
  EXPECT_EQ(queue_.relay_target(), c1);
  publish();
  EXPECT_EQ(effects_.size(), 1u);
  EXPECT_EQ(queue_.counts().ready, 0u);
}

TEST_F(Relay, WaitsForItsTurn) {
  void* c1 = consumer("c1", {.no_ack = true});
  consumer("c2", {});
  EXPECT_EQ(queue_.relay_target(), c1);
  queue_.relayed();
  EXPECT_EQ(queue_.relay_target(), nullptr) << "c2 is next, and acknowledges";
  publish();
  EXPECT_EQ(queue_.relay_target(), c1);
}

TEST_F(Relay, DoesNotOvertakeWhatIsReady) {
  publish();
  consumer("c1", {.no_ack = true});
  EXPECT_EQ(queue_.relay_target(), nullptr);
  queue_.pump(0, 1, &effects_);
  EXPECT_NE(queue_.relay_target(), nullptr);
}

TEST_F(Relay, NotPastALimitThatRefuses) {
  config::QueueSettings settings;
  settings.max_length = 0;
  settings.overflow = config::Overflow::kRejectPublish;
  MessageQueue& refusing = make(settings);
  int cookie = 0;
  refusing.add_consumer({.cookie = &cookie, .no_ack = true}, 0);
  EXPECT_EQ(refusing.relay_target(), nullptr);
  settings.overflow = config::Overflow::kDropHead;
  MessageQueue& dropping = make(settings);
  dropping.add_consumer({.cookie = &cookie, .no_ack = true}, 0);
  EXPECT_EQ(dropping.relay_target(), &cookie);
}

TEST_F(Relay, SequenceNumbersGoOn) {
  consumer("c1", {.no_ack = true});
  publish();
  queue_.relayed();
  publish();
  ASSERT_EQ(effects_.size(), 2u);
  EXPECT_EQ(effects_[1].seq.value, effects_[0].seq.value + 2);
}

}  // namespace
}  // namespace leveret::queue::test::consumers_test
