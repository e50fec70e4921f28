#include "queue/store/recovery/recovery.h"

#include <array>
#include <cerrno>
#include <gtest/gtest.h>

#include "recovery_fixture.h"

namespace leveret::queue::store::recovery_test {
namespace {

TEST_F(RecoveryTest, EmptyDirectoryIsAnEmptyStore) {
  const Restarted found = restart(disk_);
  EXPECT_TRUE(found.queues.empty());
  EXPECT_EQ(found.recovered.next_journal_file, 1u);
}

TEST_F(RecoveryTest, ReplaysTheJournalInOrder) {
  Records first(FileKind::kJournal);
  first.publish("a", {to(1, 1)}).publish("b", {to(1, 2), to(2, 1)});
  Records second(FileKind::kJournal);
  second.settle({1, 1}).publish("c", {to(1, 3)}).mark(1, 2);
  put(1, first);
  put(2, second);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "2:b* 3:c");
  EXPECT_EQ(found.queue(2), "1:b");
  EXPECT_EQ(found.recovered.next_journal_file, 3u);
  EXPECT_TRUE(found.recovered.damages.empty());
}

TEST_F(RecoveryTest, FileThatMayNotBeOpenedEndsTheStartAndStays) {
  save(1, 1, {});
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)});
  put(1, records);
  const auto names = *disk_.list();
  for (std::uint64_t nth = 1; nth <= names.size(); ++nth) {
    disk_.fail({.operation = FakeDisk::Operation::kOpen, .nth = nth, .code = EACCES});
    const Restarted refused = restart(disk_);
    ASSERT_TRUE(refused.recovered.refusal);
    EXPECT_NE(refused.recovered.refusal->find("Permission denied"), std::string::npos);
    EXPECT_EQ(*disk_.list(), names);
  }
  EXPECT_EQ(restart(disk_).queue(1), "1:a");
}

TEST_F(RecoveryTest, DiskThatDoesNotKeepWhatWasReadEndsTheStart) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)});
  put(1, records);
  disk_.fail({.operation = FakeDisk::Operation::kSync});
  Segments segments(disk_, [this] { return ++salt_; });
  const auto found = recover(disk_, segments, {});
  ASSERT_TRUE(found.has_error());
  EXPECT_EQ(found.error().code, EIO);
}

TEST_F(RecoveryTest, DeadLetterIsInItsNewQueueOnly) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("a", {to(2, 1)}, {{1, 1}});
  put(1, records);
  EXPECT_EQ(restart(disk_).queue(1), "");
  EXPECT_EQ(restart(disk_).queue(2), "1:a");
}

TEST_F(RecoveryTest, LastRecordOfAMessageCounts) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)});
  records.publish("a", {to(1, 1, 2, true)}, {}, true);
  put(1, records);
  EXPECT_EQ(restart(disk_).queue(1), "1:a*#2 2:b");
}

TEST_F(RecoveryTest, MarkIsTakenBackByALaterOne) {
  Records records(FileKind::kJournal);
  records.mark(1, kEverything).publish("a", {to(1, 1)}).publish("b", {to(1, 2)}).mark(1, 1);
  put(1, records);
  EXPECT_EQ(restart(disk_).queue(1), "1:a* 2:b");
}

TEST_F(RecoveryTest, TornTailIsCutOff) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish(std::string(500, 'b'), {to(1, 2)});
  const std::string whole = records.bytes(journal_name(1));
  disk_.put(journal_name(1).text(), whole.substr(0, whole.size() - 100) + std::string(5000, '\0'));
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a");
  EXPECT_GT(found.recovered.cut_bytes, 0u);
  EXPECT_TRUE(found.recovered.damages.empty());
  EXPECT_EQ(content(disk_, journal_name(1).text()), whole.substr(0, records.begin(2)));
  EXPECT_EQ(restart(disk_).recovered.cut_bytes, 0u);
}

TEST_F(RecoveryTest, TailBeforeAPreparedFileIsCutOff) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)});
  const std::string whole = records.bytes(journal_name(1));
  disk_.put(journal_name(1).text(), whole.substr(0, whole.size() - 20));
  Records prepared(FileKind::kJournal);
  put(2, prepared, 4000);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a");
  EXPECT_GT(found.recovered.cut_bytes, 0u);
  EXPECT_TRUE(found.recovered.damages.empty());
}

TEST_F(RecoveryTest, DamageInTheMiddleIsReportedAndPassedOver) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)}).publish("c", {to(1, 3)});
  std::string bytes = records.bytes(journal_name(1));
  bytes[records.begin(2) + 60] ^= 1;
  disk_.put(journal_name(1).text(), bytes);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a 3:c");
  ASSERT_EQ(found.recovered.damages.size(), 1u);
  EXPECT_EQ(found.recovered.damages[0].file, journal_name(1).text());
  EXPECT_EQ(found.recovered.damages[0].offset, records.begin(2));
}

TEST_F(RecoveryTest, MessageThatWasAcknowledgedElsewhereIsNotBackWhenItIsAppendedAgain) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)}).settle_ahead({1, 1});
  records.publish("a", {to(1, 1)}, {}, true);
  put(1, records);
  EXPECT_EQ(restart(disk_).queue(1), "2:b");
}

TEST_F(RecoveryTest, HoleBehindWhatWasSyncedIsNoDamageAndIsClosed) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).synced(1, 100).publish("b", {to(1, 2)}).publish("c", {to(1, 3)});
  std::string bytes = records.bytes(journal_name(1));
  std::fill(bytes.begin() + static_cast<std::ptrdiff_t>(records.begin(3)),
            bytes.begin() + static_cast<std::ptrdiff_t>(records.begin(4)), '\0');
  disk_.put(journal_name(1).text(), bytes);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a 3:c");
  EXPECT_TRUE(found.recovered.damages.empty());
  ASSERT_EQ(found.recovered.cuts.size(), 1u);
  EXPECT_EQ(found.recovered.cuts[0].offset, records.begin(3));
  EXPECT_EQ(found.recovered.cut_bytes, records.begin(4) - records.begin(3));
  // A later file says that everything is on stable storage by now.
  Records later(FileKind::kJournal);
  later.synced(2, 40);
  put(2, later);
  const Restarted again = restart(disk_);
  EXPECT_EQ(again.queue(1), "1:a 3:c");
  EXPECT_TRUE(again.recovered.damages.empty());
  EXPECT_TRUE(again.recovered.cuts.empty());
}

TEST_F(RecoveryTest, HoleBeforeWhatWasSyncedIsDamageEvenAtTheEnd) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)});
  std::string bytes = records.bytes(journal_name(1));
  bytes[records.begin(2) + 60] ^= 1;
  disk_.put(journal_name(1).text(), bytes);
  Records later(FileKind::kJournal);
  later.closed(1, records.size()).synced(2, 40);
  put(2, later);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a");
  ASSERT_EQ(found.recovered.damages.size(), 1u);
  EXPECT_EQ(found.recovered.damages[0].offset, records.begin(2));
  EXPECT_EQ(found.recovered.cut_bytes, 0u);
}

TEST_F(RecoveryTest, MessageAppendedAgainBehindAHoleNeedsItsFirstRecord) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1), to(2, 1)}).synced(1, 0);
  records.publish("a", {to(1, 1, 1)}, {}, true).publish("b", {to(1, 2)});
  std::string bytes = records.bytes(journal_name(1));
  bytes[records.begin(1) + 60] ^= 1;
  disk_.put(journal_name(1).text(), bytes);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "2:b") << "the first is not in queue 2, so not in queue 1 either";
  EXPECT_TRUE(found.recovered.damages.empty());
}

TEST_F(RecoveryTest, MessageAppendedAgainOutlivesDamageToItsFirstRecord) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("a", {to(1, 1, 1)}, {}, true).synced(1, 100);
  std::string bytes = records.bytes(journal_name(1));
  bytes[records.begin(1) + 60] ^= 1;
  disk_.put(journal_name(1).text(), bytes);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a#1");
  EXPECT_EQ(found.recovered.damages.size(), 1u);
}

TEST_F(RecoveryTest, FileThatIsShorterThanItWasIsDamage) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)});
  const std::string bytes = records.bytes(journal_name(1));
  disk_.put(journal_name(1).text(), bytes.substr(0, records.begin(2)) + std::string(500, '\0'));
  Records later(FileKind::kJournal);
  later.closed(1, bytes.size()).synced(2, 40);
  put(2, later);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a");
  ASSERT_EQ(found.recovered.damages.size(), 1u);
  EXPECT_EQ(found.recovered.damages[0].offset, records.begin(2));
  EXPECT_EQ(found.recovered.damages[0].bytes, bytes.size() - records.begin(2));
}

TEST_F(RecoveryTest, NewestFileThatEndsBeforeWhatWasSyncedIsDamage) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)});
  const std::string bytes = records.bytes(journal_name(1));
  disk_.put(journal_name(1).text(), bytes.substr(0, records.begin(2)) + std::string(500, '\0'));
  Records prepared(FileKind::kJournal);
  prepared.synced(1, bytes.size());
  put(2, prepared);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a");
  ASSERT_EQ(found.recovered.damages.size(), 1u);
  EXPECT_EQ(found.recovered.damages[0].offset, records.begin(2));
}

TEST_F(RecoveryTest, PreparedFileThatAPowerCutBroughtBackIsNoDamage) {
  Records used(FileKind::kJournal);
  used.publish("a", {to(1, 1)});
  put(1, used);
  Records prepared(FileKind::kJournal);
  prepared.synced(1, 40);
  std::string bytes = prepared.bytes(journal_name(2));
  bytes[prepared.begin(1) + 30] ^= 1;
  disk_.put(journal_name(2).text(), bytes);
  Records next(FileKind::kJournal);
  next.closed(1, used.size()).synced(3, 40).publish("b", {to(1, 2)});
  put(3, next);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "1:a 2:b");
  EXPECT_TRUE(found.recovered.damages.empty());
}

TEST_F(RecoveryTest, FileThatIsMissingIsDamage) {
  Records later(FileKind::kJournal);
  later.closed(1, 1000).synced(2, 40).publish("b", {to(1, 2)});
  put(2, later);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "2:b");
  ASSERT_EQ(found.recovered.damages.size(), 1u);
  EXPECT_EQ(found.recovered.damages[0].file, "journal 1");
}

TEST_F(RecoveryTest, EndThatAPowerCutTookFromAClosedFileIsNoDamage) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)});
  const std::string bytes = records.bytes(journal_name(1));
  disk_.put(journal_name(1).text(), bytes + std::string(500, '\0'));
  Records later(FileKind::kJournal);
  later.synced(1, bytes.size()).closed(1, bytes.size() + 200);
  put(2, later);
  const Restarted found = restart(disk_);
  EXPECT_TRUE(found.recovered.damages.empty());
  EXPECT_EQ(found.recovered.cut_bytes, 200u);
}

TEST_F(RecoveryTest, NewerVersionIsRefusedAndNothingIsChanged) {
  const FileName name = journal_name(1);
  RecordBatch batch;
  std::string header = encode_file_header(FileKind::kJournal);
  put_u32(header.data() + 8, kFormatVersion + 1);
  batch.add(RecordType::kFileHeader, header);
  batch.seal(name, 0);
  std::string bytes(static_cast<const char*>(batch.parts()[0].iov_base), batch.bytes());
  bytes += "torn";
  disk_.put(name.text(), bytes);
  const std::uint64_t changes = disk_.changes();
  const Restarted found = restart(disk_);
  ASSERT_TRUE(found.recovered.refusal);
  EXPECT_NE(found.recovered.refusal->find("version"), std::string::npos);
  EXPECT_EQ(disk_.changes(), changes);
  EXPECT_EQ(content(disk_, name.text()), bytes);
}

TEST_F(RecoveryTest, WithoutCleaningUpNothingIsChanged) {
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)});
  put(1, records, 3000);
  const std::uint64_t changes = disk_.changes();
  EXPECT_EQ(restart(disk_, false).queue(1), "1:a");
  EXPECT_EQ(disk_.changes(), changes);
}

TEST_F(RecoveryTest, WhatItFoundSurvivesAPowerCut) {
  const auto file = create(disk_, journal_name(1).text());
  ASSERT_FALSE(disk_.sync_directory());
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)}).publish("b", {to(1, 2)}).settle({1, 1});
  ASSERT_FALSE(write(*file, 0, records.bytes(journal_name(1))));
  disk_.kill();
  EXPECT_EQ(restart(disk_).queue(1), "2:b");
  Random random(1);
  disk_.crash(random, {FakeDisk::Unsynced::kNothing, false});
  EXPECT_EQ(restart(disk_).queue(1), "2:b");
}

TEST_F(RecoveryTest, PagesAreFoundByTheSavedState) {
  QueueState state;
  state.queue = 1;
  state.last_seq = 9;
  state.delivered_up_to = 2;
  state.pages = {page(1, {2, 3, 5}), page(1, {6, 7})};
  save(1, 4, state);
  Records old(FileKind::kJournal);
  old.publish("old", {to(1, 1)});
  put(3, old);
  Records records(FileKind::kJournal);
  records.settle({1, 3}).publish("p5", {to(1, 5)}).publish("new", {to(1, 10)});
  put(4, records);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "2:p2* 5:p5 6:p6 7:p7 10:new");
  EXPECT_EQ(found.recovered.queues.at(1).last_seq, 10u);
  EXPECT_EQ(files(FileKind::kJournal), 1u) << "a file that the state has replaced is left";
}

TEST_F(RecoveryTest, RewrittenMessageLeavesItsPage) {
  QueueState state;
  state.queue = 1;
  state.pages = {page(1, {2, 3, 4})};
  save(1, 1, state);
  Records records(FileKind::kJournal);
  records.publish("again", {to(1, 2, 1, false)}, {}, true);
  put(1, records);
  EXPECT_EQ(restart(disk_).queue(1), "2:again#1 3:p3 4:p4");
}

TEST_F(RecoveryTest, PageWithOthersBetweenItsMessagesIsInMemoryAndStaysWhereItIs) {
  QueueState state;
  state.queue = 1;
  state.pages = {page(1, {2, 3, 4}), page(1, {5, 6})};
  save(1, 1, state);
  Records records(FileKind::kJournal);
  records.publish("again", {to(1, 3, 1, false)}, {}, true);
  put(1, records);
  for (int i = 0; i < 2; ++i) {
    const Restarted found = restart(disk_);
    EXPECT_EQ(found.queue(1), "2:p2 3:again#1 4:p4 5:p5 6:p6");
    const RestoredQueue& queue = found.recovered.queues.at(1);
    ASSERT_EQ(queue.pages.size(), 2u);
    EXPECT_TRUE(queue.pages[0].resident);
    EXPECT_FALSE(queue.pages[1].resident);
    ASSERT_EQ(queue.entries.size(), 3u);
    EXPECT_EQ(queue.entries[0].page, 1u);
    EXPECT_EQ(queue.entries[1].page, 0u);
  }
}

TEST_F(RecoveryTest, PagesThatLieWithinEachOtherAreInMemory) {
  QueueState state;
  state.queue = 1;
  state.pages = {page(1, {2, 5, 9}), page(1, {3, 4}), page(1, {10, 11})};
  save(1, 1, state);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "2:p2 3:p3 4:p4 5:p5 9:p9 10:p10 11:p11");
  EXPECT_EQ(found.recovered.queues.at(1).entries.size(), 5u);
}

TEST_F(RecoveryTest, SegmentOfASettledPageStaysUntilAnotherStateIsSaved) {
  QueueState state;
  state.queue = 1;
  state.pages = {page(1, {2, 3})};
  save(1, 1, state);
  Records records(FileKind::kJournal);
  records.settle({1, 2}, 2);
  put(1, records);
  for (int i = 0; i < 2; ++i) {
    const Restarted found = restart(disk_);
    EXPECT_EQ(found.queue(1), "");
    EXPECT_TRUE(found.recovered.damages.empty());
    EXPECT_EQ(found.recovered.gone.size(), 1u);
    EXPECT_EQ(files(FileKind::kSegment), 1u);
  }
}

TEST_F(RecoveryTest, SegmentThatNoStateSpeaksOfIsRemoved) {
  page(1, {2, 3});
  restart(disk_);
  EXPECT_EQ(files(FileKind::kSegment), 0u);
}

TEST_F(RecoveryTest, MissingSegmentIsReportedAndTheRestIsThere) {
  QueueState state;
  state.queue = 1;
  state.pages = {page(1, {2, 3})};
  ASSERT_FALSE(disk_.remove(disk_.list()->front()));
  state.pages.push_back(page(1, {4, 5}));
  save(1, 1, state);
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "4:p4 5:p5");
  EXPECT_EQ(found.recovered.damages.size(), 1u);
}

TEST_F(RecoveryTest, StateThatWasNotFinishedDoesNotTakeTheWholeOneWithIt) {
  QueueState state;
  state.queue = 1;
  state.pages = {page(1, {2, 3})};
  save(1, 1, state);
  const FileName unfinished{FileKind::kState, 2, 77, 0};
  disk_.put(unfinished.text(), Records(FileKind::kState).bytes(unfinished));
  for (int i = 0; i < 3; ++i) {
    const Restarted found = restart(disk_);
    EXPECT_EQ(found.queue(1), "2:p2 3:p3");
    EXPECT_TRUE(found.recovered.damages.empty());
  }
  EXPECT_EQ(files(FileKind::kState), 2u);
  EXPECT_EQ(restart(disk_).recovered.state_number, 1u);
}

TEST_F(RecoveryTest, StateWhoseSyncWasRefusedSurvivesAKillAndAPowerCut) {
  using Operation = FakeDisk::Operation;
  Random random(1);
  for (std::uint32_t round = 0; round < 20; ++round) {
    for (const std::string& name : *disk_.list()) ASSERT_FALSE(disk_.remove(name));
    save(1, 1, {});
    Records records(FileKind::kJournal);
    records.publish("p1", {to(1, 1)});
    put(1, records);
    QueueState queue;
    queue.queue = 1;
    queue.pages = {page(1, {1})};
    std::string payload;
    append_queue_state(queue, &payload);
    disk_.fail({.operation = Operation::kSync, .code = ENOSPC});
    disk_.fail({.operation = Operation::kRemove, .code = ENOSPC});
    ASSERT_TRUE(
        save_state(disk_, {2, 2, next_segment_, {}, {}}, {payload}, [this] { return ++salt_; }));
    disk_.kill();
    const bool is_still_full = round % 2 == 1;
    if (is_still_full)
      disk_.fail({.operation = Operation::kWrite, .code = ENOSPC, .lasting = true});
    EXPECT_EQ(restart(disk_).queue(1), "1:p1") << round;
    disk_.clear_faults();
    ASSERT_FALSE(disk_.sync_directory());
    disk_.crash(random, {FakeDisk::Unsynced::kNothing, false});
    EXPECT_EQ(restart(disk_).queue(1), "1:p1") << round;
  }
}

TEST_F(RecoveryTest, JournalGoesOnBehindWhatTheStateHasReplaced) {
  save(1, 9, {});
  EXPECT_EQ(restart(disk_).recovered.next_journal_file, 9u);
}

TEST_F(RecoveryTest, SegmentsAreSetAsideIfTheStateIsLost) {
  QueueState state;
  state.queue = 1;
  state.pages = {page(1, {2, 3})};
  save(1, 1, state);
  save(2, 1, state);
  for (const std::string& text : *disk_.list()) {
    if (!text.starts_with("state-")) continue;
    std::string bytes = content(disk_, text);
    bytes[150] = static_cast<char>(bytes[150] ^ 1);
    disk_.put(text, bytes);
  }
  const Restarted found = restart(disk_);
  EXPECT_EQ(found.queue(1), "");
  EXPECT_FALSE(found.recovered.damages.empty());
  EXPECT_EQ(files(FileKind::kSegment), 0u);
  bool set_aside = false;
  for (const std::string& text : *disk_.list()) set_aside |= text.ends_with(".damaged");
  EXPECT_TRUE(set_aside);
}

TEST_F(RecoveryTest, OtherFilesAreLeftAlone) {
  disk_.put("meta.db", "theirs");
  disk_.put("journal-1.log", "no name of ours");
  restart(disk_);
  EXPECT_EQ(content(disk_, "meta.db"), "theirs");
  EXPECT_EQ(content(disk_, "journal-1.log"), "no name of ours");
}

}  // namespace
}  // namespace leveret::queue::store::recovery_test
