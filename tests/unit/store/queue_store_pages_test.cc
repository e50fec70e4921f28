#include <cerrno>
#include <gtest/gtest.h>
#include <utility>

#include "queue/store/queue_store.h"
#include "queue_store_fixture.h"

namespace leveret::queue::store::queue_store_pages_test {
namespace {

using Operation = FakeDisk::Operation;

constexpr std::int64_t kHourMs = 3'600'000;

config::QueueSettings with_ttl(std::int64_t ms) {
  config::QueueSettings settings;
  settings.message_ttl_ms = ms;
  return settings;
}

TEST_F(QueueStoreTest, DeepQueueGoesToPagesAndComesBackInOrder) {
  StoreRig::Queue& queue = rig().queue(1);
  for (int i = 0; i < 40; ++i) queue.publish(std::string(100, static_cast<char>('A' + i)));
  rig().turn();
  queue.page_out();
  rig().settle_down();
  EXPECT_GT(queue.core().counts().paged, 20u);
  EXPECT_EQ(queue.core().counts().ready, 40u);
  for (int i = 0; i < 40; ++i) {
    EXPECT_EQ(get(queue), std::string(100, static_cast<char>('A' + i)));
    queue.ack(queue.last_got());
  }
  rig().save_state();
  rig().save_state();
  EXPECT_EQ(files(FileKind::kSegment), 0u);
}

TEST_F(QueueStoreTest, WhatCameBackFromConsumersGoesToPagesAndOutlivesAKill) {
  StoreRig::Queue* queue = &rig().queue(1);
  for (int i = 0; i < 40; ++i) queue->publish(std::string(100, static_cast<char>('A' + i)));
  queue->page_out();
  rig().settle_down();
  const auto get_all = [&](const char* flag) {
    for (int i = 0; i < 40; ++i) {
      EXPECT_EQ(get(*queue), std::string(100, static_cast<char>('A' + i)) + flag);
    }
  };
  get_all("");
  const auto give_back = [&] {
    for (std::uint64_t seq = 1; seq <= 40; ++seq) queue->requeue(seq);
    queue->page_out();
    rig().settle_down();
    EXPECT_GT(queue->core().counts().paged, 20u);
  };
  give_back();
  get_all("*");
  give_back();
  rig().save_state();
  kill();
  queue = &rig().queue(1);
  EXPECT_GT(queue->core().counts().paged, 20u);
  get_all("*");
}

TEST_F(QueueStoreTest, WhatExpiresInPagesIsDeadLetteredBeforeWhatCameLater) {
  config::QueueSettings settings;
  settings.dead_letter_exchange = "dead";
  settings.message_ttl_ms = 1000;
  StoreRig::Queue& queue = rig().queue(1, settings);
  for (int i = 0; i < 40; ++i) queue.publish(std::string(100, 'a'));
  rig().turn();
  queue.page_out();
  rig().settle_down();
  // What is published now stays in memory.
  for (int i = 0; i < 10; ++i) queue.publish(std::string(100, 'b'));
  rig().settle_down();
  ASSERT_GT(queue.core().counts().paged, 20u);
  rig().clock().advance(2000);
  Effects effects;
  queue.core().on_timer(rig().clock().now_ms(), &effects);
  queue.execute(effects);
  rig().settle_down();
  ASSERT_EQ(queue.dead_letters().size(), 50u);
  for (std::size_t i = 0; i < 50; ++i) {
    EXPECT_EQ(queue.dead_letters()[i].seq.value, i + 1) << "the dead letter before it came earlier";
  }
}

TEST_F(QueueStoreTest, MessageLivesAsLongAsItShouldWhenTheWallClockWasSetBeforeItCame) {
  rig().queue(1);
  rig().clock().set_forward(kHourMs);
  rig().turn();
  rig().queue(1).publish("a");
  rig().turn();
  restart_broker();
  EXPECT_EQ(get(rig().queue(1, with_ttl(60000))), "a");
}

TEST_F(QueueStoreTest, MessagesInPagesKeepTheirTimeWhenTheWallClockIsSet) {
  StoreRig::Queue& queue = rig().queue(1, with_ttl(60000));
  for (int i = 0; i < 40; ++i) queue.publish(std::string(100, 'a'));
  queue.page_out();
  rig().settle_down();
  ASSERT_GT(queue.core().counts().paged, 20u);
  rig().clock().set_forward(kHourMs);
  rig().clock().advance(59999);
  for (int i = 0; i < 40; ++i) ASSERT_NE(get(queue), "") << i;
}

TEST_F(QueueStoreTest, MessagesInPagesExpireInTimeAfterTheWallClockWasSetAndARestart) {
  StoreRig::Queue& queue = rig().queue(1, with_ttl(2 * kHourMs));
  for (int i = 0; i < 40; ++i) queue.publish(std::string(100, 'a'));
  queue.page_out();
  rig().settle_down();
  rig().clock().set_forward(kHourMs);
  rig().save_state();
  restart_broker();
  StoreRig::Queue& restored = rig().queue(1, with_ttl(2 * kHourMs));
  ASSERT_GT(restored.core().counts().paged, 20u);
  // The step has not made them older.
  EXPECT_EQ(restored.core().next_deadline(), rig().clock().now_ms() + 2 * kHourMs);
}

TEST_F(QueueStoreTest, PageThatNoDescriptorIsLeftForIsReadLater) {
  StoreRig::Queue& queue = rig().queue(1);
  for (int i = 0; i < 40; ++i) queue.publish(std::string(100, static_cast<char>('A' + i)));
  rig().turn();
  queue.page_out();
  rig().settle_down();
  ASSERT_GT(queue.core().counts().paged, 20u);
  disk_.fail({.operation = Operation::kOpen, .nth = 1, .code = EMFILE});
  for (int i = 0; i < 40; ++i) {
    EXPECT_EQ(get(queue), std::string(100, static_cast<char>('A' + i)));
    queue.ack(queue.last_got());
  }
}

TEST_F(QueueStoreTest, PageThatCannotBeWrittenLosesNothing) {
  StoreRig::Queue* queue = &rig().queue(1);
  for (int i = 0; i < 40; ++i) queue->publish(std::string(100, static_cast<char>('A' + i)));
  queue->page_out();
  rig().settle_down();
  rig().save_state();
  // The first page is read back; then it is to go to the disk once more, which is full.
  for (int i = 0; i < 6; ++i) get(*queue);
  disk_.fail({.operation = Operation::kSync, .nth = 1, .code = ENOSPC});
  queue->page_out();
  while (!rig().worker().idle()) rig().worker().run_one();
  disk_.clear_faults();
  rig().settle_down();
  rig().save_state();
  rig().save_state();
  cut_power();
  EXPECT_EQ(restart(disk_, false).queue(1).substr(0, 12), "1:AAAAAAAA* ");
  queue = &rig().queue(1);
  for (int i = 0; i < 40; ++i) {
    EXPECT_EQ(get(*queue).substr(0, 100), std::string(100, static_cast<char>('A' + i)));
    queue->ack(queue->last_got());
  }
}

}  // namespace
}  // namespace leveret::queue::store::queue_store_pages_test
