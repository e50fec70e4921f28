#include "server/tools/ctl/migrate/move_rule.h"

#include <chrono>
#include <cstdint>
#include <gtest/gtest.h>
#include <optional>
#include <string>
#include <vector>

#include "server/tools/ctl/migrate/balance.h"
#include "server/tools/ctl/migrate/job.h"

namespace leveret::ctl::migration::move_rule_test {
namespace {

TEST(MoveRule, AQueueMovesOnlyIfItsReadersHaveMovedOrAllClientsHaveLeftOrItIsNamed) {
  for (unsigned bits = 0; bits < 128; ++bits) {
    const auto bit = [bits](unsigned at) { return (bits >> at & 1U) != 0; };
    const QueueSituation it{bit(0), bit(1), bit(2), bit(3), bit(4), bit(5), bit(6)};
    const bool is_harmless = it.clients_have_left && !it.delays_messages && !it.has_shorter_new_ttl;
    const bool is_free = !it.was_read_recently && (it.has_new_consumer || is_harmless);
    EXPECT_EQ(decide_move(it) == MoveDecision::kMove,
              !it.has_old_consumer && (it.is_named || is_free))
        << bits;
  }
  EXPECT_EQ(decide_move({.clients_have_left = true, .delays_messages = true}),
            MoveDecision::kAwaitDueTime);
}

TEST(MoveRule, TheMigrationLeavesConnectionsForApplications) {
  for (std::int64_t free = 1; free < 50; ++free)
    EXPECT_LT(connection_share(free + 3, 3, false), free);
  EXPECT_EQ(connection_share(20, 1, false), 9);
  EXPECT_EQ(connection_share(4, 1, false), 2);
  EXPECT_EQ(connection_share(2, 5, false), 0);
  EXPECT_EQ(connection_share(2, 0, false), 1);
  EXPECT_EQ(connection_share(2, 0, true), 2);
}

TEST(MoveRule, ARestartAndAPollCountAsReadingButNotForLongerThanHalfTheTtl) {
  using std::chrono::seconds;
  const auto row = [](const std::string& fields) {
    return QueueFacts(JsonFields::parse(R"({"vhost":"/","name":"q",)" + fields + "}"));
  };
  Job job;
  job.consumed_at = Job::Time(seconds(100));
  job.measured_at = Job::Time(seconds(105));
  EXPECT_TRUE(job.was_read_recently({}, seconds(10)));
  EXPECT_FALSE(job.was_read_recently({}, seconds(5)));
  EXPECT_FALSE(job.update(row(R"("arguments":{"x-message-ttl":8000})"), job.measured_at));
  EXPECT_FALSE(job.was_read_recently({}, seconds(10)));
  EXPECT_TRUE(job.update(row(R"("message_stats":{"get_empty":1})"), job.measured_at));
  EXPECT_FALSE(job.update(job.facts, job.measured_at));
  EXPECT_TRUE(job.was_read_recently({}, seconds(0)));
}

// A shovel has moved 10 of 30 messages.
Balance partly_moved_balance(std::int64_t store_id = 1) {
  Balance balance;
  balance.observe(QueueReading{store_id, 1}, std::nullopt);
  balance.begin_shovel(30);
  balance.observe(QueueReading{.store_id = store_id, .epoch = 1, .held = 10}, 10);
  return balance;
}

TEST(MigrationBalance, ArrivalsAfterARestartDoNotTurnConsumedMessagesIntoMissingOnes) {
  Balance balance;
  balance.observe(QueueReading{.store_id = 1, .epoch = 1, .held = 4}, 4);
  // Those four are consumed before the crash. Four more arrive before the shovel counts them.
  balance.observe(QueueReading{.store_id = 1, .epoch = 2, .held = 4}, 0);
  balance.observe(QueueReading{.store_id = 1, .epoch = 2, .held = 4}, 4);
  EXPECT_EQ(balance.consumed, 4);
  EXPECT_EQ(balance.missing, 0);
  balance.observe(QueueReading{.store_id = 1, .epoch = 2, .held = 3}, 4);
  EXPECT_EQ(balance.missing, 1);
}

TEST(MigrationBalance, OtherMessagesHideNeitherAPurgeNorADeletionNorALowerLimit) {
  for (const std::optional<QueueReading>& reading : std::vector<std::optional<QueueReading>>{
           std::nullopt, QueueReading{.store_id = 2, .epoch = 2, .held = 50},
           QueueReading{.store_id = 1, .epoch = 1, .purged = 10, .held = 50},
           QueueReading{.store_id = 1, .epoch = 1, .dropped = 10, .has_stricter_limits = true}}) {
    Balance balance = partly_moved_balance();
    balance.observe(reading, std::nullopt);
    EXPECT_EQ(balance.missing, 10);
    EXPECT_EQ(balance.queued, 0);
  }
}

TEST(MigrationBalance, AMessageThatIsConsumedBeforeItIsCountedIsNotMissing) {
  Balance balance = partly_moved_balance();
  for (const std::int64_t forwarded : {10, 30, 30})
    balance.observe(QueueReading{.store_id = 1, .epoch = 1, .consumed = 28, .dropped = 2},
                    forwarded);
  EXPECT_EQ(balance.moved, 30);
  EXPECT_EQ(balance.consumed, 28);
  EXPECT_EQ(balance.dropped, 2);
}

TEST(MigrationBalance, ARestartLosesOnlyWhatIsNotStored) {
  for (const std::int64_t store_id : {0, 1}) {
    Balance balance = partly_moved_balance(store_id);
    balance.observe(QueueReading{store_id, 2}, std::nullopt);
    EXPECT_EQ(balance.missing, store_id == 0 ? 10 : 0);
  }
}

TEST(MigrationBalance, AfterACrashTheBacklogIsComparedWithWhatHasArrived) {
  for (const std::int64_t held : {29, 30, 35}) {
    Balance balance = partly_moved_balance();
    balance.observe(QueueReading{.store_id = 1, .epoch = 2, .held = held}, 12);
    balance.reconcile(0, /*absence_is_loss=*/true);
    EXPECT_EQ(balance.moved, 30);
    EXPECT_EQ(balance.missing, held == 29 ? 1 : 0);
  }
}

}  // namespace
}  // namespace leveret::ctl::migration::move_rule_test
