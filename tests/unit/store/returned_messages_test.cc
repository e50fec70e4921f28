#include <gtest/gtest.h>
#include <string>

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

}  // namespace
}  // namespace leveret::queue::store::returned_messages_test
