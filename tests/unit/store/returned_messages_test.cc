#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "queue/selection/retry_waits.h"
#include "queue_store_fixture.h"

namespace leveret::queue::store::returned_messages_test {
namespace {

using ReturnedMessages = QueueStoreTest;

TEST_F(ReturnedMessages, ACountedReturnDoesNotWriteTheBodyAgain) {
  config::QueueSettings settings;
  settings.delivery_limit = 100;
  StoreRig::Queue& queue = rig().queue(1, settings);
  queue.publish(std::string(2000, 'b'));
  rig().settle_down();
  const JournalPosition before = rig().store().journal().written();
  for (int i = 0; i < 5; ++i) {
    ASSERT_NE(get(queue), "");
    queue.requeue(1);
    rig().settle_down();
  }
  EXPECT_LT(rig().store().journal().written() - before, 2000u);
  kill();
  EXPECT_EQ(on_disk(1), "1:bbbbbbbb*#5");
}

TEST_F(ReturnedMessages, CountAndRetryTimeOutlastTheJournalFileOfTheirRecord) {
  config::QueueSettings settings;
  settings.retry_type = config::RetryType::kFailed;
  settings.retry_min_ms = 1'000'000'000;
  const MonotonicMs published_at = rig().clock().now_ms();
  rig().queue(1, settings).publish("a");
  ASSERT_EQ(get(rig().queue(1)), "a");
  rig().queue(1).requeue(1);
  for (int round = 0; round < 12; ++round) {
    rig().queue(2).publish(std::string(2000, 'f'));
    rig().settle_down();
    rig().remove(2);
    rig().save_state();
    restart_broker();
    const Entry* entry = rig().queue(1, settings).core().front();
    ASSERT_NE(entry, nullptr);
    EXPECT_EQ(entry->delivery_count, 1u);
    EXPECT_EQ(entry->published_at, published_at);
    EXPECT_EQ(read_retry_time(*entry), settings.retry_min_ms);
  }
}

RC_GTEST_FIXTURE_PROP(ReturnedMessages, WhatIsTakenBackSurvivesAKillAfterAnyTurn, ()) {
  const auto pick = [](int end) { return *rc::gen::resize(100, rc::gen::inRange(0, end)); };
  std::set<std::uint64_t> ready;
  std::vector<Entry> unsent;
  const auto deliver = [&](StoreRig::Queue& queue) {
    Effects effects;
    while (!queue.core().ready_to_get(0, &effects)) {
      queue.execute(effects);
      rig().settle_down();
    }
    const Got got = queue.core().get(/*no_ack=*/true, 0, &effects).value_or(Got());
    queue.execute(effects);
    RC_ASSERT(got.seq.value == ready.extract(ready.begin()).value());
    unsent.push_back({got.seq, got.message, got.published_at});
  };
  for (int step = 0; step < 80; ++step) {
    StoreRig::Queue& queue = rig().queue(1);
    const int action = pick(12);
    if (action < 3) {
      queue.publish(std::string(300, 'm'));
      ready.insert(queue.core().last_seq());
    } else if (action < 6 && !ready.empty()) {
      deliver(queue);
    } else if (action < 8) {
      Effects effects;
      rig().loop().close_settles();
      queue.core().take_back(unsent, 0, &effects);
      queue.execute(effects);
      for (const Entry& entry : std::exchange(unsent, {})) ready.insert(entry.seq.value);
    } else if (action == 8) {
      queue.page_out();
    } else if (action == 9) {
      rig().save_state();
    } else if (action == 10) {
      rig().turn();
      restart_broker();
      unsent.clear();
    }
    RC_ASSERT(rig().queue(1).core().counts().ready == ready.size());
  }
  while (!ready.empty()) deliver(rig().queue(1));
}

}  // namespace
}  // namespace leveret::queue::store::returned_messages_test
