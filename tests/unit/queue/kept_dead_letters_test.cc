#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"

namespace leveret::queue::test::kept_dead_letters_test {
namespace {

void at_least_once(QueueOptions& o) {
  o.durable = true;
  o.settings.type = config::QueueType::kQuorum;
  o.settings.dead_letter_exchange = "dlx";
  o.settings.dead_letter_strategy = config::DeadLetterStrategy::kAtLeastOnce;
  o.settings.overflow = config::Overflow::kRejectPublish;
}

void with_limit(QueueOptions& o) {
  at_least_once(o);
  o.settings.max_length = 2;
}

const Content kPersistent{.persistent = true};

// Published, taken and rejected.
void kill(Script& q, const std::string& name) {
  q.publish(name, kPersistent);
  EXPECT_EQ(q.get(), name);
  q.reject(name);
}

TEST(KeptDeadLetter, IsSettledOnlyWhenItHasMoved) {
  Script q(at_least_once);
  kill(q, "m1");
  q.expect({"m1 dead: rejected kept"});
  q.expect_store({"append m1"});
  EXPECT_EQ(q.queue().counts().dead, 1u);
  q.moved("m1");
  q.expect_store({"settle m1"});
  EXPECT_EQ(q.queue().counts().dead, 0u);
  q.moved("m1");
  q.expect_store({});
}

TEST(KeptDeadLetter, IsTriedAgainASecondAfterItFailed) {
  Script q(at_least_once);
  kill(q, "m1");
  q.expect({"m1 dead: rejected kept"});
  q.failed("m1");
  q.advance(999);
  q.expect_nothing();
  q.advance(1);
  q.expect({"m1 dead: rejected kept"});
  q.advance(5000);
  q.expect_nothing();  // still under way
  q.failed("m1");
  q.advance(1000);
  q.expect({"m1 dead: rejected kept"});
  q.moved("m1");
  q.advance(5000);
  q.expect_nothing();
}

TEST(KeptDeadLetter, IsStoredAsDeadOnce) {
  Script q(at_least_once);
  kill(q, "m1");
  q.failed("m1");
  q.advance(1000);
  q.failed("m1");
  q.expect({"m1 dead: rejected kept", "m1 dead: rejected kept"});
  q.expect_store({"append m1", "append again m1"});
}

TEST(KeptDeadLetter, OthersAreTriedAsSoonAsOneHasMoved) {
  Script q(at_least_once);
  for (const char* name : {"m1", "m2", "m3"}) {
    kill(q, name);
    q.failed(name);
  }
  kill(q, "m4");
  q.expect({"m1 dead: rejected kept", "m2 dead: rejected kept", "m3 dead: rejected kept",
            "m4 dead: rejected kept"});
  q.moved("m4");
  q.advance(1);
  q.expect({"m1 dead: rejected kept", "m2 dead: rejected kept", "m3 dead: rejected kept"});
}

TEST(KeptDeadLetter, ManyAreTriedInTurns) {
  Script q(at_least_once);
  std::vector<std::string> all;
  for (int i = 0; i < 600; ++i) {
    kill(q, "m" + std::to_string(i));
    all.push_back("m" + std::to_string(i) + " dead: rejected kept");
  }
  q.expect(all);
  for (int i = 0; i < 600; ++i) q.failed("m" + std::to_string(i));
  const std::vector<std::string> first(all.begin(), all.begin() + 256);
  const std::vector<std::string> second(all.begin() + 256, all.begin() + 512);
  const std::vector<std::string> third(all.begin() + 512, all.end());
  for (const auto& part : {first, second, third, first}) {
    q.advance(1000);
    q.expect(part);
    for (const std::string& said : part) q.failed(said.substr(0, said.find(' ')));
  }
}

TEST(KeptDeadLetter, CountsTowardTheLimitsAndIsNotReady) {
  Script q(with_limit);
  kill(q, "m1");
  q.expect({"m1 dead: rejected kept"});
  q.expect_counts(0, 0);
  q.publish("m2", kPersistent);
  q.publish_refused("m3", kPersistent);
  EXPECT_EQ(q.queue().purge(q.effects()), 1u);
  q.collect();
  EXPECT_EQ(q.queue().counts().dead, 1u);
  q.moved("m1");
  q.publish("m4", kPersistent);
  q.publish("m5", kPersistent);
}

TEST(KeptDeadLetter, ExpiredOnesAndThoseOverTheDeliveryLimitAreKept) {
  Script q([](QueueOptions& o) {
    at_least_once(o);
    o.settings.delivery_limit = 0;
    o.settings.message_ttl_ms = 10;
  });
  q.publish("m1", kPersistent);
  q.publish("m2", kPersistent);
  EXPECT_EQ(q.get(), "m1");
  q.requeue({"m1"});
  q.expect({"m1 dead: delivery-limit kept"});
  q.advance(10);
  q.expect({"m2 dead: expired kept"});
  q.moved("m1");
  q.moved("m2");
}

TEST(KeptDeadLetter, GoesWithItsQueue) {
  Script q(at_least_once);
  kill(q, "m1");
  q.failed("m1");
  q.expect({"m1 dead: rejected kept"});
  q.queue().clear_for_deletion(q.effects());
  q.collect();
  q.expect_store({"append m1", "append again m1", "settle m1"});
  q.failed("m1");
  q.moved("m1");
  q.expect_store({});
}

TEST(KeptDeadLetter, OtherSettingsLetGoOfItWhenItFailsAgain) {
  Script q(at_least_once);
  kill(q, "m1");
  q.failed("m1");
  q.expect({"m1 dead: rejected kept"});
  q.apply([](QueueOptions& o) { o.settings.overflow = config::Overflow::kDropHead; });
  q.expect({"m1 dead: rejected kept"});
  q.expect_store({"append m1", "append again m1"});
  q.failed("m1");
  q.expect_store({"settle m1"});
  EXPECT_EQ(q.queue().counts().dead, 0u);
}

TEST(KeptDeadLetter, WithoutRejectPublishOrExchangeNothingIsKept) {
  for (const bool exchange : {true, false}) {
    Script q([&](QueueOptions& o) {
      at_least_once(o);
      if (exchange) {
        o.settings.overflow = config::Overflow::kDropHead;
      } else {
        o.settings.dead_letter_exchange.reset();
      }
    });
    kill(q, "m1");
    q.expect(exchange ? std::vector<std::string>{"m1 dead: rejected"} : std::vector<std::string>{});
    q.expect_store({"append m1", "settle m1"});
  }
}

TEST(KeptDeadLetter, IsStillDeadAfterARestart) {
  QueueOptions options;
  at_least_once(options);
  Effects effects;
  MessageQueue before(options, 0);
  for (const char* name : {"m1", "m2"}) {
    before.publish(make_message(name, kPersistent), 0, &effects);
  }
  before.get(false, 0, &effects);
  before.reject(MessageSeq(1), &effects);
  effects.clear();
  before.departures().dead_letter_failed(MessageSeq(1), 0, &effects);
  ASSERT_EQ(effects.size(), 1u);
  Entry dead;
  dead.seq = effects[0].seq;
  dead.message = effects[0].message;
  dead.delivery_count = effects[0].delivery_count;
  dead.journal_file = 1;
  Entry alive = dead;
  alive.seq = MessageSeq(2);
  alive.message = make_message("m2", kPersistent);
  alive.delivery_count = 0;

  MessageQueue after(options, 5000);
  RestoredQueue restored;
  restored.last_seq = 2;
  restored.entries = {dead, alive};
  effects.clear();
  after.restore(std::move(restored), &effects);
  EXPECT_EQ(after.counts().ready, 1u);
  EXPECT_EQ(after.counts().dead, 1u);
  ASSERT_EQ(after.next_deadline(), 6000);
  after.on_timer(6000, &effects);
  ASSERT_EQ(effects.size(), 1u);
  EXPECT_EQ(effects[0].kind, Effect::Kind::kDeadLetter);
  EXPECT_TRUE(effects[0].kept);
  EXPECT_EQ(effects[0].reason, DeadLetterReason::kRejected);
  EXPECT_EQ(effects[0].seq, MessageSeq(1));
  const auto settle = after.departures().dead_letter_moved(MessageSeq(1), 6000, &effects);
  ASSERT_TRUE(settle);
  EXPECT_TRUE(settle->appended);
  EXPECT_EQ(settle->journal_file, 1u);
}

TEST(KeptDeadLetter, OneFromAPageIsAppendedAndThePageGoes) {
  QueueOptions options;
  at_least_once(options);
  options.page_sizes = {.page_bytes = 1, .keep_bytes = 1};
  MessageQueue queue(options, 0);
  PageDisk disk(queue);
  Effects effects;
  // The first stays in memory, and the second in the first page.
  const Content short_lived{.expiration_ms = 10, .persistent = true};
  queue.publish(make_message("m1", kPersistent), 0, &effects);
  queue.publish(make_message("m2", kPersistent), 0, &effects);
  queue.publish(make_message("m3", short_lived), 0, &effects);
  queue.storage().page_out(10000, &effects);
  for (const Effect& effect : effects) disk.note(effect);
  disk.finish_writes(/*fail=*/false, &effects);
  ASSERT_EQ(queue.counts().paged, 2u);
  effects.clear();
  queue.on_timer(10, &effects);
  for (const Effect& effect : effects) disk.note(effect);
  effects.clear();
  ASSERT_TRUE(disk.finish_read(10, &effects));
  std::vector<Effect::Kind> kinds;
  for (const Effect& effect : effects) kinds.push_back(effect.kind);
  using Kind = Effect::Kind;
  EXPECT_EQ(kinds, (std::vector<Kind>{Kind::kPageGone, Kind::kAppend, Kind::kDeadLetter}));
  EXPECT_EQ(queue.counts().ready, 2u);
  EXPECT_EQ(queue.counts().dead, 1u);
}

}  // namespace
}  // namespace leveret::queue::test::kept_dead_letters_test
