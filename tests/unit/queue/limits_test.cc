#include <gtest/gtest.h>

#include "tests/unit/queue/script.h"

namespace leveret::queue::test::limits_test {
namespace {

using config::Overflow;

Script::Configure max_length(std::int64_t n, Overflow overflow = Overflow::kDropHead) {
  return [n, overflow](QueueOptions& o) {
    o.settings.max_length = n;
    o.settings.overflow = overflow;
    o.settings.dead_letter_exchange = "dlx";
  };
}

Script::Configure max_bytes(std::int64_t n, Overflow overflow = Overflow::kDropHead) {
  return [n, overflow](QueueOptions& o) {
    o.settings.max_length_bytes = n;
    o.settings.overflow = overflow;
    o.settings.dead_letter_exchange = "dlx";
  };
}

TEST(MaxLength, DropsTheHead) {
  Script q(max_length(2));
  q.publish("m1");
  q.publish("m2");
  q.expect_nothing();
  q.publish("m3");
  q.expect({"m1 dead: maxlen"});
  EXPECT_EQ(q.get(), "m2");
}

TEST(MaxLength, CountsReadyMessagesOnly) {
  Script q(max_length(1));
  q.publish("m1");
  q.get();
  q.publish("m2");
  q.expect_nothing();
  q.expect_counts(1, 1);
}

TEST(MaxLength, AnUndeliveredMessageDropsNothingUntilTheNextPublish) {
  Script q(max_length(1));
  q.publish("m1");
  q.get();
  q.publish("m2");
  q.undeliver("m1");
  q.pump();
  q.expect_nothing();
  q.expect_counts(2, 0);
  q.publish("m3");
  q.expect({"m1 dead: maxlen", "m2 dead: maxlen"});
}

TEST(MaxLength, ZeroWorksWithAWaitingConsumer) {
  Script q(max_length(0));
  q.publish("m1");
  q.expect({"m1 dead: maxlen"});
  q.consume("c1", {.prefetch = 1});
  q.publish("m2");
  q.publish("m3");
  q.expect({"m2 -> c1", "m3 dead: maxlen"});
}

TEST(MaxLength, RequeueMayOverflowAndDropsHeads) {
  Script q(max_length(2));
  q.publish("m1");
  q.publish("m2");
  q.get();
  q.get();
  q.publish("m3");
  q.publish("m4");
  q.requeue({"m2", "m1"});
  q.expect({"m1 dead: maxlen", "m2 dead: maxlen"});
  EXPECT_EQ(q.get(), "m3");
}

TEST(MaxLength, RequeuedMessageCountsBeforeAConsumerTakesIt) {
  Script q(max_length(1));
  q.consume("c1", {.prefetch = 1});
  q.publish("m1");
  q.publish("m2");
  q.expect_delivered("c1", "m1");
  q.requeue({"m1"});
  q.expect({"m1 dead: maxlen"});
  q.pump();
  q.expect_delivered("c1", "m2");
}

TEST(MaxLength, MessagesThatWaitForTheStoreAndNotForAConsumerDoNotOverflow) {
  Script q([](QueueOptions& o) {
    max_length(1)(o);
    o.durable = true;
  });
  q.consume("c1", {.prefetch = 2});
  for (const char* name : {"m1", "m2", "m3", "m4"}) {
    q.queue().publish_unwritten(make_message(name, {.persistent = true}), q.now(), q.effects());
  }
  q.collect();
  q.expect_nothing();
  for (std::uint64_t seq = 1; seq <= 4; ++seq) q.queue().written(MessageSeq(seq));
  q.pump();
  q.expect({"m1 -> c1", "m2 -> c1", "m3 dead: maxlen"});
  q.expect_counts(1, 2);
}

TEST(MaxLength, WithPrioritiesTheLowestIsDropped) {
  Script q([](QueueOptions& o) {
    max_length(2)(o);
    o.settings.max_priority = 5;
  });
  q.publish("low1", {.priority = 1});
  q.publish("high", {.priority = 5});
  q.publish("low2", {.priority = 1});
  q.expect({"low1 dead: maxlen"});
  q.publish("lower", {.priority = 0});
  q.expect({"lower dead: maxlen"});
}

TEST(MaxLength, WithPrioritiesTheHighestIsDroppedIfSoWanted) {
  const auto as_rabbitmq = [](QueueOptions& o) {
    max_length(2)(o);
    o.settings.max_priority = 5;
    o.settings.overflow_drops = config::OverflowDrops::kHighestPriority;
  };
  Script q(as_rabbitmq);
  q.publish("low", {.priority = 1});
  q.publish("high1", {.priority = 5});
  q.publish("high2", {.priority = 5});
  q.expect({"high1 dead: maxlen"});
  q.publish("mid", {.priority = 3});
  q.expect({"high2 dead: maxlen"});
  q.publish("higher", {.priority = 4});
  q.expect({"higher dead: maxlen"});
  q.apply([&](QueueOptions& o) {
    as_rabbitmq(o);
    o.settings.overflow_drops = config::OverflowDrops::kLowestPriority;
  });
  q.publish("last", {.priority = 2});
  q.expect({"low dead: maxlen"});
}

TEST(MaxLengthBytes, DropsHeadsUntilTheNewOneFits) {
  Script q(max_bytes(100));
  q.publish("m1", {.size = 40});
  q.publish("m2", {.size = 40});
  q.publish("m3", {.size = 20});
  q.expect_nothing();
  q.publish("m4", {.size = 70});
  q.expect({"m1 dead: maxlen", "m2 dead: maxlen"});
  EXPECT_EQ(q.queue().counts().ready_bytes, 90u);
}

TEST(MaxLengthBytes, MessageLargerThanTheLimitEmptiesTheQueue) {
  Script q(max_bytes(100));
  q.publish("m1", {.size = 10});
  q.publish("m2", {.size = 101});
  q.expect({"m1 dead: maxlen", "m2 dead: maxlen"});
  q.expect_counts(0, 0);
}

TEST(MaxLengthBytes, EmptyBodiesAreFree) {
  Script q(max_bytes(0));
  q.publish("m1", {.size = 0});
  q.publish("m2", {.size = 0});
  q.expect_nothing();
  q.expect_counts(2, 0);
}

TEST(MaxLength, BothLimitsHoldTogether) {
  Script q([](QueueOptions& o) {
    max_length(3)(o);
    o.settings.max_length_bytes = 10;
  });
  q.publish("m1", {.size = 1});
  q.publish("m2", {.size = 1});
  q.publish("m3", {.size = 1});
  q.publish("m4", {.size = 1});
  q.expect({"m1 dead: maxlen"});
  q.publish("m5", {.size = 9});
  q.expect({"m2 dead: maxlen", "m3 dead: maxlen"});
}

TEST(RejectPublish, FullQueueRefusesAndKeepsWhatItHas) {
  Script q(max_length(1, Overflow::kRejectPublish));
  q.publish("m1");
  q.publish_refused("m2");
  q.expect_nothing();
  EXPECT_EQ(q.get(true), "m1");
  q.publish("m3");
}

TEST(RejectPublish, BytesCountTheNewMessage) {
  Script q(max_bytes(10, Overflow::kRejectPublish));
  q.publish("m1", {.size = 6});
  q.publish_refused("m2", {.size = 5});
  q.publish("m3", {.size = 4});
}

TEST(RejectPublish, LimitComesBeforeAWaitingConsumer) {
  Script q(max_length(0, Overflow::kRejectPublish));
  q.consume("c1");
  q.publish_refused("m1");
  q.expect_nothing();
}

TEST(RejectPublish, MessagesThatWaitForTheStoreAndNotForAConsumerDoNotCount) {
  Script q([](QueueOptions& o) {
    max_length(1, Overflow::kRejectPublish)(o);
    o.durable = true;
  });
  const auto publish = [&q](const char* name) {
    const auto result =
        q.queue().publish_unwritten(make_message(name, {.persistent = true}), q.now(), q.effects());
    q.collect();
    return result == PublishResult::kAccepted;
  };
  q.consume("c1", {.prefetch = 2});
  q.consume("c2", {.prefetch = 1});
  for (const char* name : {"m1", "m2", "m3"}) EXPECT_TRUE(publish(name)) << name;
  EXPECT_TRUE(publish("m4")) << "the first that nobody would take";
  EXPECT_FALSE(publish("m5"));
  for (std::uint64_t seq = 1; seq <= 4; ++seq) q.queue().written(MessageSeq(seq));
  q.pump();
  q.expect({"m1 -> c2", "m2 -> c1", "m3 -> c1"});
  EXPECT_FALSE(publish("m5"));
}

TEST(RejectPublish, MessagesThatWaitForTheStoreCountWithTheirOwnSizes) {
  for (const std::size_t first : {10u, 90u}) {
    Script q([](QueueOptions& o) {
      o.settings.overflow = Overflow::kRejectPublish;
      o.settings.max_length_bytes = 100;
      o.durable = true;
    });
    const auto publish = [&q](std::size_t size) {
      const MessageRef message = make_message("m", {.size = size, .persistent = true});
      return q.queue().publish_unwritten(message, q.now(), q.effects()) == PublishResult::kAccepted;
    };
    q.consume("c", {.prefetch = 1});
    ASSERT_TRUE(publish(first) && publish(100 - first));
    EXPECT_FALSE(publish(first + 1));
    EXPECT_TRUE(publish(first));
    q.collect();
  }
}

TEST(MaxLength, BacklogIsTheNewConsumersBeforeTheNextPublishCounts) {
  for (const Overflow overflow : {Overflow::kDropHead, Overflow::kRejectPublish}) {
    Script q(max_length(2, overflow));
    for (const char* name : {"m1", "m2"}) q.publish(name);
    q.consume("c", {.prefetch = 2});
    for (const char* name : {"m3", "m4"}) q.publish(name);
    q.pump();
    q.expect({"m1 -> c", "m2 -> c"});
    EXPECT_EQ(q.queue().counts().ready, 2u);
  }
}

TEST(RejectPublish, RequeueIsNeverRefused) {
  Script q(max_length(1, Overflow::kRejectPublish));
  q.publish("m1");
  q.get();
  q.publish("m2");
  q.requeue({"m1"});
  q.expect_nothing();
  q.expect_counts(2, 0);
}

TEST(RejectPublishDlx, DeadLettersTheRefusedMessage) {
  Script q(max_length(1, Overflow::kRejectPublishDlx));
  q.publish("m1");
  q.publish_refused("m2", {.persistent = true});
  q.expect({"m2 dead: maxlen"});
  q.expect_counts(1, 0);
}

}  // namespace
}  // namespace leveret::queue::test::limits_test
