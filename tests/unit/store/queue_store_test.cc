#include "queue/store/queue_store.h"

#include <cerrno>
#include <deque>
#include <functional>
#include <gtest/gtest.h>
#include <utility>

#include "queue/store/open_record.h"
#include "queue_store_fixture.h"

namespace leveret::queue::store::queue_store_test {
namespace {

TEST_F(QueueStoreTest, WhatATurnWroteSurvivesAKill) {
  rig().queue(1).publish("a");
  rig().queue(1).publish("b");
  rig().turn();
  kill();
  EXPECT_EQ(on_disk(1), "1:a 2:b");
}

TEST_F(QueueStoreTest, SpaceAllocatedAheadGoesBackOnceTheNextStartIsOver) {
  const auto first_file_bytes = [this]() -> std::size_t {
    for (const std::string& text : *disk_.list()) {
      const auto name = FileName::parse(text);
      if (name && name->kind == FileKind::kJournal && name->number == 1) {
        return content(disk_, text).size();
      }
    }
    return 0;
  };
  rig().queue(1).publish("a");
  rig().turn();
  const std::size_t allocated = first_file_bytes();
  restart_broker();
  EXPECT_EQ(first_file_bytes(), allocated);
  rig().worker().run_one();
  EXPECT_GT(first_file_bytes(), 0u);
  EXPECT_LT(first_file_bytes(), allocated);
  kill();
  EXPECT_EQ(on_disk(1), "1:a");
}

TEST_F(QueueStoreTest, MessageOfSeveralQueuesIsOneRecord) {
  rig().publish("a", {1, 2, 3});
  EXPECT_EQ(rig().store().journal().counters().records, 0u);
  rig().turn();
  EXPECT_EQ(rig().store().journal().counters().records, 1u);
  kill();
  EXPECT_EQ(on_disk(1), "1:a");
  EXPECT_EQ(on_disk(3), "1:a");
}

TEST_F(QueueStoreTest, WaitersRunWhenTheirTurnIsDurable) {
  rig().queue(1).publish("a");
  std::string heard;
  rig().loop().when_durable([&](bool durable) { heard = durable ? "durable" : "failed"; });
  rig().turn();
  rig().turn();
  EXPECT_EQ(heard, "");
  rig().store().journal().sync();
  rig().turn();
  EXPECT_EQ(heard, "durable");
}

TEST_F(QueueStoreTest, WhoSaidNothingWaitsForWhatOtherLoopsHaveWritten) {
  const auto other = rig().store().make_queue_store([](const std::function<void()>&) {});
  other->settle_elsewhere(1, MessageSeq(1));
  ASSERT_TRUE(other->write_turn());
  bool heard = false;
  rig().loop().when_durable([&](bool) { heard = true; });
  rig().turn();
  rig().turn();
  EXPECT_FALSE(heard);
  rig().store().journal().sync();
  rig().turn();
  EXPECT_TRUE(heard);
}

TEST_F(QueueStoreTest, WaitersHearOfAFailure) {
  rig().queue(1).publish("a");
  std::string heard;
  rig().loop().when_durable([&](bool durable) { heard += durable ? "durable " : "failed "; });
  rig().turn();
  rig().loop().when_durable([&](bool durable) { heard += durable ? "durable " : "failed "; });
  rig().loop().fail();
  EXPECT_EQ(heard, "failed failed ");
  EXPECT_FALSE(rig().turn());
}

TEST_F(QueueStoreTest, FullDiskKeepsWhatWasSaidAndWritesItLater) {
  rig().queue(1).publish("a");
  disk_.set_capacity(0);
  EXPECT_FALSE(rig().turn());
  rig().queue(1).publish("b");
  EXPECT_FALSE(rig().turn());
  disk_.set_capacity(1 << 30);
  EXPECT_TRUE(rig().turn());
  kill();
  EXPECT_EQ(on_disk(1), "1:a 2:b");
}

TEST_F(QueueStoreTest, GetWaitsUntilTheDeliveryMarkIsDurable) {
  StoreRig::Queue& queue = rig().queue(1);
  queue.publish("a");
  rig().turn();
  EXPECT_EQ(queue.get(), "");
  rig().turn();
  EXPECT_EQ(queue.get(), "");
  rig().store().journal().sync();
  rig().turn();
  EXPECT_EQ(queue.get(), "a");
  cut_power();
  EXPECT_EQ(on_disk(1), "1:a*");
}

TEST_F(QueueStoreTest, MessageThatDiesWhileItIsPublishedIsNotBack) {
  QueueStore& loop = rig().loop();
  const MessageRef dying = message("a");
  OpenRecord outer(loop, dying);
  StoreRig::Queue& source = publish_without_time(dying);
  ASSERT_EQ(source.dead_letters().size(), 1u);
  Effects effects;
  // Its dead letter is published while its own record is still open.
  const MessageRef letter = message("letter");
  OpenRecord record(loop, letter);
  rig().queue(2).core().publish(letter, 0, &effects);
  rig().queue(2).execute(effects);
  loop.settle_with_record(source.key, source.dead_letters()[0]);
  EXPECT_TRUE(record.close());
  EXPECT_TRUE(outer.close()) << "its confirm must wait for the letter";
  rig().turn();
  kill();
  EXPECT_EQ(on_disk(1), "");
  EXPECT_EQ(on_disk(2), "1:letter");
}

TEST_F(QueueStoreTest, HeldMessageIsSettledBehindItsRecord) {
  StoreRig::Queue& queue = rig().queue(1);
  QueueStore& loop = rig().loop();
  const MessageRef held = message("a");
  OpenRecord record(loop, held);
  Effects effects;
  queue.core().publish(held, 0, &effects);
  queue.execute(effects);
  const auto places = record.hold();
  Effects purged;
  queue.core().purge(&purged);
  queue.execute(purged);
  rig().turn();
  loop.write_held(held, places);
  rig().turn();
  loop.release(places);
  rig().turn();
  kill();
  EXPECT_EQ(on_disk(1), "");
}

TEST_F(QueueStoreTest, HeldMessageIsDeliveredBehindItsRecordAndTheNextBehindIt) {
  StoreRig::Queue& queue = rig().queue(1);
  QueueStore& loop = rig().loop();
  const MessageRef held = message("a");
  OpenRecord record(loop, held);
  Effects effects;
  queue.core().publish_unwritten(held, 0, &effects);
  queue.execute(effects);
  const auto places = record.hold();
  queue.publish("b");
  rig().settle_down();
  EXPECT_FALSE(queue.core().ready_to_get(0, &effects));
  queue.execute(effects);
  loop.write_held(held, places);
  rig().settle_down();
  EXPECT_FALSE(queue.core().ready_to_get(0, &effects)) << "its loop has not heard of it";
  queue.execute(effects);
  loop.release(places);
  rig().settle_down();
  EXPECT_EQ(get(queue), "a");
  EXPECT_EQ(get(queue), "b");
}

TEST_F(QueueStoreTest, HeldMessageThatDiesIsWaitedForNoMore) {
  StoreRig::Queue& queue = rig().queue(1);
  QueueStore& loop = rig().loop();
  const MessageRef held = message("a");
  OpenRecord record(loop, held);
  Effects effects;
  queue.core().publish_unwritten(held, 0, &effects);
  queue.execute(effects);
  record.hold();
  queue.core().purge(&effects);
  queue.execute(effects);
  queue.publish("b");
  rig().settle_down();
  EXPECT_EQ(get(queue), "b");
}

TEST_F(QueueStoreTest, HeldMessageOfAPageIsSettledBehindItsRecordToo) {
  StoreRig::Queue& queue = rig().queue(1);
  QueueStore& loop = rig().loop();
  for (int i = 0; i < 6; ++i) queue.publish(std::string(100, 'a'));
  const MessageRef held = message(std::string(100, 'h'));
  OpenRecord record(loop, held);
  Effects effects;
  queue.core().publish(held, 0, &effects);
  queue.execute(effects);
  const auto places = record.hold();
  for (int i = 0; i < 6; ++i) queue.publish(std::string(100, 'a'));
  queue.page_out();
  rig().settle_down();
  ASSERT_GT(queue.core().counts().paged, 6u);
  Effects purged;
  queue.core().purge(&purged);
  queue.execute(purged);
  rig().turn();
  loop.write_held(held, places);
  loop.release(places);
  rig().turn();
  kill();
  EXPECT_EQ(on_disk(1), "");
}

TEST_F(QueueStoreTest, WhoeverPurgesIsToldWhenHeldMessagesAreGoneForGood) {
  StoreRig::Queue& queue = rig().queue(1);
  QueueStore& loop = rig().loop();
  const MessageRef held = message("a");
  OpenRecord record(loop, held);
  Effects effects;
  queue.core().publish_unwritten(held, 0, &effects);
  queue.execute(effects);
  const auto places = record.hold();
  EXPECT_EQ(queue.core().purge(&effects), 1u);
  queue.execute(effects);
  bool told = false;
  loop.when_settled(queue.key, [&] { loop.when_durable([&](bool durable) { told = durable; }); });
  rig().settle_down();
  loop.write_held(held, places);
  rig().settle_down();
  EXPECT_FALSE(told);
  loop.release(places);
  rig().turn();
  EXPECT_FALSE(told);
  rig().settle_down();
  EXPECT_TRUE(told);
  cut_power();
  EXPECT_EQ(on_disk(1), "");
}

TEST_F(QueueStoreTest, HeldMessageThatIsReturnedIsWrittenWithItsOtherQueues) {
  config::QueueSettings settings;
  settings.delivery_limit = 5;
  StoreRig::Queue& queue = rig().queue(1, settings);
  QueueStore& loop = rig().loop();
  const MessageRef held = message("a");
  OpenRecord record(loop, held);
  Effects effects;
  queue.core().publish(held, 0, &effects);
  queue.execute(effects);
  const auto places = record.hold();
  ASSERT_EQ(get(queue), "a");
  queue.requeue(queue.last_got());
  rig().turn();
  EXPECT_EQ(on_disk(1), "") << "a crash now would leave it in one of its queues";
  loop.write_held(held, places);
  loop.release(places);
  rig().turn();
  kill();
  EXPECT_EQ(on_disk(1), "1:a*#1");
}

TEST_F(QueueStoreTest, LoopsAreToldOfTheSyncOfASavedStateBeforeItIsWritten) {
  Store& store = rig().store();
  std::deque<std::function<void()>> tasks;
  bool told = false;
  const auto post = [&](std::function<void()> task) {
    const JournalPosition durable = store.journal().durable();
    told |= durable > 0 && durable == store.journal().written() && files(FileKind::kState) == 0;
    tasks.push_back(std::move(task));
  };
  store.set_loops({&rig().loop()}, {post});
  store.drop_unclaimed();
  rig().queue(1).publish("a");
  rig().turn();
  store.save_state(true);
  for (int i = 0; i < 20 && files(FileKind::kState) == 0; ++i) {
    while (!rig().worker().idle()) rig().worker().run_one();
    for (const auto& task : std::exchange(tasks, {})) task();
    rig().turn();
  }
  EXPECT_TRUE(told);
  EXPECT_GT(files(FileKind::kState), 0u);
}

TEST_F(QueueStoreTest, StateIsNotToldInTheMiddleOfACommand) {
  rig().queue(1).publish("a");
  rig().settle_down();
  bool told = false;
  rig().loop().collect_state(0, 0, [&](const QueueStore::State&) { told = true; });
  ASSERT_TRUE(rig().loop().write_turn());
  EXPECT_FALSE(told);
  rig().loop().continue_collecting();
  EXPECT_TRUE(told);
}

TEST_F(QueueStoreTest, FullDiskGetsBackWhatFewMessagesHoldInTheJournal) {
  rig().queue(2).publish("old");
  StoreRig::Queue& queue = rig().queue(1);
  for (int i = 0; i < 16; ++i) {
    queue.publish(std::string(500, 'x'));
    rig().turn();
  }
  for (int i = 0; i < 16; ++i) {
    ASSERT_NE(get(queue), "");
    queue.ack(queue.last_got());
  }
  rig().save_state();
  ASSERT_GE(rig().store().journal().closed_files().size(), 2u);
  rig().store().shrink_journal();
  rig().settle_down();
  EXPECT_EQ(rig().store().journal().closed_files().size(), 0u);
  kill();
  EXPECT_EQ(on_disk(2), "1:old");
  EXPECT_EQ(on_disk(1), "");
}

TEST_F(QueueStoreTest, LetterOnItsWayIsInTheNextState) {
  config::QueueSettings settings;
  settings.dead_letter_exchange = "dead";
  StoreRig::Queue& queue = rig().queue(1, settings);
  for (int i = 0; i < 12; ++i) queue.publish(std::string(100, 'a'));
  queue.page_out();
  rig().settle_down();
  rig().save_state();
  for (int i = 0; i < 12; ++i) {
    ASSERT_NE(get(queue), "");
    Effects effects;
    queue.core().reject(MessageSeq(queue.last_got()), &effects);
    queue.execute(effects);
    rig().loop().settle_later(queue.key, queue.dead_letters().back());
  }
  rig().save_state();
  rig().save_state();
  EXPECT_EQ(restart(disk_, false).recovered.queues.at(1).entries.size(), 12u);
  for (const Effect& letter : queue.dead_letters()) rig().loop().settle(queue.key, letter);
  rig().save_state();
  rig().save_state();
  kill();
  EXPECT_EQ(on_disk(1), "");
  EXPECT_EQ(files(FileKind::kSegment), 0u);
}

TEST_F(QueueStoreTest, LetterToAnotherLoopLeavesItsQueueWithItsRecord) {
  config::QueueSettings settings;
  settings.dead_letter_exchange = "dead";
  StoreRig::Queue& source = rig().queue(1, settings);
  source.publish("a");
  rig().settle_down();
  ASSERT_EQ(get(source), "a");
  Effects effects;
  source.core().reject(MessageSeq(source.last_got()), &effects);
  source.execute(effects);
  QueueStore& loop = rig().loop();
  loop.settle_later(source.key, source.dead_letters().back());
  const MessageRef letter = message("letter");
  OpenRecord record(loop, letter);
  rig().queue(2).core().publish_unwritten(letter, 0, &effects);
  rig().queue(2).execute(effects);
  const auto places = record.hold();
  rig().settle_down();
  EXPECT_EQ(restart(disk_, false).recovered.queues.at(1).entries.size(), 1u);
  EXPECT_FALSE(restart(disk_, false).recovered.queues.contains(2));
  loop.write_held(letter, places, source.key, source.dead_letters().back());
  loop.release(places);
  rig().turn();
  rig().save_state();
  kill();
  EXPECT_EQ(on_disk(1), "");
  EXPECT_EQ(on_disk(2), "1:letter");
}

TEST_F(QueueStoreTest, LetterOfAMessageThatDiesWhileItIsPublishedIsInItsNewQueueOnly) {
  QueueStore& loop = rig().loop();
  const MessageRef dying = message("a");
  OpenRecord outer(loop, dying);
  StoreRig::Queue& source = publish_without_time(dying);
  ASSERT_EQ(source.dead_letters().size(), 1u);
  Effects effects;
  loop.settle_later(source.key, source.dead_letters()[0]);
  const MessageRef letter = message("letter");
  OpenRecord record(loop, letter);
  rig().queue(2).core().publish_unwritten(letter, 0, &effects);
  rig().queue(2).execute(effects);
  const auto places = record.hold();
  loop.write_held(letter, places, source.key, source.dead_letters()[0]);
  loop.release(places);
  EXPECT_TRUE(outer.close()) << "its confirm must wait for the letter";
  rig().turn();
  kill();
  EXPECT_EQ(on_disk(1), "");
  EXPECT_EQ(on_disk(2), "1:letter");
}

TEST_F(QueueStoreTest, OldJournalFilesGoWhenTheirMessagesHaveMoved) {
  StoreRig::Queue& queue = rig().queue(1);
  queue.publish("old");
  for (int i = 0; i < 60; ++i) {
    queue.publish(std::string(500, 'x'));
    rig().turn();
  }
  Effects purged;
  for (int i = 0; i < 4; ++i) rig().save_state();
  EXPECT_LE(files(FileKind::kJournal), 5u);
  kill();
  EXPECT_EQ(restart(disk_).queue(1).substr(0, 6), "1:old ");
  StoreRig::Queue& again = rig().queue(1);
  EXPECT_EQ(again.core().counts().ready, 61u);
}

// Or saving the state would fill the journal, which has the state saved, and so on.
TEST_F(QueueStoreTest, WhatIsAppendedAgainLeavesRoomInTheJournal) {
  rig_ = std::make_unique<StoreRig>(disk_, 1 << 20);
  StoreRig::Queue& queue = rig().queue(1);
  for (int i = 0; i < 30; ++i) {
    queue.publish(std::string(300, 'x'));
    rig().turn();
  }
  Journal& journal = rig().store().journal();
  std::uint32_t saved = 0;
  int saves = 0;
  for (; saves < 20 && saved != journal.current_file(); ++saves) {
    saved = journal.current_file();
    rig().save_state();
  }
  EXPECT_LT(saves, 5);
  EXPECT_EQ(queue.core().counts().ready, 30u);
}

// A restart reads all of the journal, and keeps its messages in memory.
TEST_F(QueueStoreTest, JournalOverflowsWhileTheStateThatShortensItIsLate) {
  StoreRig::Queue& queue = rig().queue(1);
  rig().save_state();
  const auto publish = [&] {
    for (int i = 0; i < 40; ++i) {
      queue.publish(std::string(500, 'x'));
      rig().turn();
    }
  };
  publish();
  EXPECT_FALSE(rig().store().journal_overflows()) << "nothing will shorten it";
  rig().store().save_state(true);
  EXPECT_TRUE(rig().store().journal_overflows());
  rig().settle_down();
  EXPECT_FALSE(rig().store().journal_overflows());
  rig().store().save_state(true);
  EXPECT_FALSE(rig().store().journal_overflows()) << "it is short";
}

TEST_F(QueueStoreTest, DeletedQueueLeavesNothing) {
  StoreRig::Queue& queue = rig().queue(1);
  for (int i = 0; i < 40; ++i) queue.publish(std::string(100, 'a'));
  queue.page_out();
  rig().turn();
  rig().remove(1);
  rig().settle_down();
  rig().save_state();
  rig().save_state();
  EXPECT_EQ(files(FileKind::kSegment), 0u);
  kill();
  EXPECT_EQ(on_disk(1), "");
}

TEST_F(QueueStoreTest, UnclaimedQueueIsForgottenWithItsPages) {
  rig().queue(1).publish("kept");
  for (int i = 0; i < 40; ++i) rig().queue(2).publish(std::string(100, 'a'));
  rig().queue(2).page_out();
  rig().settle_down();
  rig().save_state();
  kill();
  rig().queue(1);
  EXPECT_EQ(rig().store().drop_unclaimed(), (std::pair<std::uint64_t, std::uint64_t>(40, 1)));
  rig().save_state();
  rig().save_state();
  EXPECT_EQ(files(FileKind::kSegment), 0u);
}

}  // namespace
}  // namespace leveret::queue::store::queue_store_test
