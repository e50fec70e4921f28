#include "queue/store/journal.h"

#include <cerrno>
#include <gtest/gtest.h>

#include "disk_words.h"
#include "queue/store/disk/disk_budget.h"
#include "store_words.h"

namespace leveret::queue::store::journal_test {
namespace {

using Operation = FakeDisk::Operation;
using Outcome = Journal::Outcome;

constexpr std::uint64_t kFileBytes = 4096;

class JournalTest : public testing::Test {
 protected:
  Journal::Appended append(std::size_t body) {
    RecordBatch batch;
    batch.add_message({}, message(std::string(body, 'm')), {{{1, ++seq_}, 0, false}}, {});
    return journal_.append(batch);
  }
  std::vector<std::string> files() { return *disk_.list(); }
  // Seqs that a restart finds after a power cut that keeps nothing unsynced.
  std::string after_power_cut() {
    Random random(1);
    disk_.crash(random, {FakeDisk::Unsynced::kNothing, false});
    return restart(disk_).queue(1);
  }

  FakeDisk disk_;
  std::uint64_t salt_ = 100;
  Journal journal_{disk_, {kFileBytes, [this] { return salt_++; }}, 1};
  std::uint64_t seq_ = 0;
};

TEST_F(JournalTest, WhatWasAppendedSurvivesAKill) {
  EXPECT_EQ(append(10).outcome, Outcome::kWritten);
  disk_.kill();
  EXPECT_EQ(restart(disk_).queue(1), "1:mmmmmmmm");
}

TEST_F(JournalTest, ClaimedMovesFitAfterAnotherProgramHasFilledTheDisk) {
  constexpr std::uint64_t kBodyBytes = 5U << 20;
  constexpr std::uint64_t kDiskBytes = 200U << 20;  // A smaller disk takes fewer at once.
  constexpr int kMoves = 3;
  disk_.set_capacity(kDiskBytes);
  Journal journal(disk_, {kBodyBytes, [this] { return salt_++; }, kFileBytes}, 1);
  DiskBudget budget(disk_, journal, kBodyBytes);
  budget.note_free(kDiskBytes, 0);
  for (int i = 0; i < kMoves; ++i) ASSERT_TRUE(budget.claim(DiskUse::kMove, kBodyBytes));
  disk_.set_capacity(kDiskBytes - disk_.space()->free);
  for (int i = 0; i < 2 * kMoves; ++i) {
    RecordBatch batch;
    batch.add_message({}, message(std::string(kBodyBytes, 'm')), {{{1, ++seq_}, 0, false}}, {});
    EXPECT_EQ(journal.append(batch).outcome, Outcome::kWritten);
  }
}

TEST_F(JournalTest, ABatchGetsTheUnusedSpaceOfBothFilesOnAFullDisk) {
  ASSERT_EQ(append(1).outcome, Outcome::kWritten);
  ASSERT_TRUE(journal_.prepare());
  disk_.set_capacity(disk_.bytes_used());
  EXPECT_EQ(append(2 * kFileBytes).outcome, Outcome::kNoSpace);
  EXPECT_GT(journal_.room(), kFileBytes / 2);
  EXPECT_EQ(append(3 * kFileBytes / 2).outcome, Outcome::kWritten);
  ASSERT_TRUE(journal_.sync());
  EXPECT_EQ(after_power_cut(), "1:m 3:mmmmmmmm");
}

TEST_F(JournalTest, SmallCommitsDoNotUseUpTheReserveOfADiskThatCopiesOnWrite) {
  disk_.set_copies_on_write(true);
  Journal journal(disk_, {kFileBytes, [this] { return salt_++; }, 8 * kFileBytes}, 1);
  const DiskBudget budget(disk_, journal, kFileBytes);
  ASSERT_TRUE(journal.prepare());
  disk_.set_capacity(disk_.bytes_used());
  EXPECT_TRUE(budget.has_room(DiskUse::kCommit, 100));
  journal.reserve().lend(Reserve::For::kRecords, 100, [] { return true; });
  EXPECT_FALSE(budget.has_room(DiskUse::kCommit, 100));
}

TEST_F(JournalTest, SpaceThatWasSetAsideIsGivenBack) {
  Journal journal(disk_, {kFileBytes, [this] { return salt_++; }, kFileBytes}, 1);
  ASSERT_TRUE(journal.set_aside(100 * kFileBytes));
  RecordBatch batch;
  batch.add_message({}, message("m"), {{{1, 1}, 0, false}}, {});
  ASSERT_EQ(journal.append(batch).outcome, Outcome::kWritten);
  ASSERT_TRUE(journal.set_aside(200 * kFileBytes));
  journal.give_back([] { return false; });
  EXPECT_GT(disk_.bytes_used(), 300 * kFileBytes);
  journal.give_back([] { return true; });
  EXPECT_LT(disk_.bytes_used(), 3 * kFileBytes);
  EXPECT_EQ(journal.closed_files().size(), 1U);
  ASSERT_TRUE(journal.sync());
  EXPECT_EQ(after_power_cut(), "1:m");
}

TEST_F(JournalTest, AFileThatALargeBatchClosesGivesBackItsUnusedSpace) {
  Journal journal(disk_, {kFileBytes, [this] { return salt_++; }, kFileBytes}, 1);
  ASSERT_TRUE(journal.set_aside(20 * kFileBytes));
  for (const std::uint64_t body : {std::uint64_t{1}, 30 * kFileBytes}) {
    RecordBatch batch;
    batch.add_message({}, message(std::string(body, 'm')), {{{1, ++seq_}, 0, false}}, {});
    ASSERT_EQ(journal.append(batch).outcome, Outcome::kWritten);
  }
  EXPECT_LT(disk_.bytes_used(), 33 * kFileBytes);
  ASSERT_TRUE(journal.sync());
  EXPECT_EQ(after_power_cut(), "1:m 2:mmmmmmmm");
}

TEST_F(JournalTest, WhatWasSyncedSurvivesAPowerCut) {
  const auto first = append(10);
  EXPECT_EQ(journal_.durable(), 0u);
  EXPECT_TRUE(journal_.sync());
  EXPECT_EQ(journal_.durable(), first.position);
  const auto second = append(10);
  EXPECT_EQ(journal_.written(), second.position);
  EXPECT_EQ(journal_.durable(), first.position);
  EXPECT_EQ(after_power_cut(), "1:mmmmmmmm");
}

TEST_F(JournalTest, FullFileIsFollowedByTheNextAndBothAreSynced) {
  for (int i = 0; i < 10; ++i) EXPECT_EQ(append(1000).outcome, Outcome::kWritten);
  EXPECT_GT(journal_.current_file(), 2u);
  EXPECT_EQ(journal_.closed_files().size(), journal_.current_file() - 1);
  EXPECT_TRUE(journal_.sync());
  EXPECT_EQ(journal_.durable(), journal_.written());
  disk_.kill();
  EXPECT_EQ(restart(disk_).recovered.messages, 10u);
}

TEST_F(JournalTest, PreparedFileIsUsedForTheNext) {
  append(3000);
  EXPECT_TRUE(journal_.prepare());
  EXPECT_TRUE(journal_.has_next());
  const std::uint64_t syncs = disk_.count(Operation::kSync);
  append(3000);
  EXPECT_EQ(disk_.count(Operation::kSync), syncs) << "a file was made while a client waited";
  EXPECT_FALSE(journal_.has_next());
  EXPECT_EQ(journal_.current_file(), 2u);
}

TEST_F(JournalTest, RecordLargerThanAFileGetsOneOfItsOwnAndNumbersRise) {
  append(10);
  EXPECT_TRUE(journal_.prepare());
  EXPECT_EQ(append(20'000).outcome, Outcome::kWritten);
  EXPECT_EQ(append(10).outcome, Outcome::kWritten);
  EXPECT_TRUE(journal_.sync());
  EXPECT_EQ(after_power_cut(), "1:mmmmmmmm 2:mmmmmmmm 3:mmmmmmmm");
}

TEST_F(JournalTest, FullDiskThatCopiesOnWriteIsNoFailureAndLeavesNoHalfRecord) {
  append(10);
  disk_.set_copies_on_write(true);
  disk_.set_capacity(disk_.bytes_used() + 300);
  EXPECT_EQ(append(1000).outcome, Outcome::kNoSpace);
  EXPECT_FALSE(journal_.failure());
  disk_.set_capacity(1u << 30);
  EXPECT_EQ(append(10).outcome, Outcome::kWritten);
  EXPECT_TRUE(journal_.sync());
  EXPECT_EQ(after_power_cut(), "1:mmmmmmmm 3:mmmmmmmm");
}

TEST_F(JournalTest, WhatWasSyncedInTheEndSurvivesWhateverFoundNoSpaceBefore) {
  disk_.set_refusals(20);
  std::uint64_t written = 0;
  for (int i = 0; i < 300; ++i) {
    written += append(200).outcome == Outcome::kWritten ? 1 : 0;
    if (i % 3 == 0) journal_.sync();
  }
  disk_.set_refusals(0);
  ASSERT_TRUE(journal_.sync()) << journal_.failure().value_or("");
  after_power_cut();
  EXPECT_GT(written, 100u);
  EXPECT_GE(restart(disk_).recovered.messages, written);
}

TEST_F(JournalTest, FullDiskKeepsTheBatchAndGoesOnWhenThereIsSpace) {
  append(3000);
  disk_.set_capacity(disk_.bytes_used());
  EXPECT_FALSE(journal_.prepare());
  EXPECT_EQ(append(3000).outcome, Outcome::kNoSpace);
  EXPECT_FALSE(journal_.failure());
  EXPECT_EQ(files().size(), 1u) << "a file without room is left behind";
  disk_.set_capacity(std::uint64_t{1} << 30);
  EXPECT_EQ(append(3000).outcome, Outcome::kWritten);
}

// Consumers can free space only if their acks find some.
TEST_F(JournalTest, LastOfAFullDiskIsUsedInSmallFiles) {
  constexpr std::uint64_t kMiB = 1024 * 1024;
  Journal journal(disk_, {32 * kMiB, [this] { return salt_++; }}, 1);
  const auto append_to = [&] {
    RecordBatch batch;
    batch.add_message({}, message(std::string(kMiB * 3 / 4, 'm')), {{{1, ++seq_}, 0, false}}, {});
    return journal.append(batch).outcome;
  };
  ASSERT_EQ(append_to(), Outcome::kWritten);
  disk_.set_capacity(disk_.bytes_used() + 10 * kMiB);
  while (journal.current_file() == 1) ASSERT_EQ(append_to(), Outcome::kWritten);
  EXPECT_EQ(append_to(), Outcome::kWritten);
  EXPECT_EQ(append_to(), Outcome::kNoSpace) << "the rest is for the saved state";
  EXPECT_TRUE(journal.sync());
  disk_.kill();
  EXPECT_EQ(restart(disk_).recovered.messages, seq_ - 1);
}

TEST_F(JournalTest, FullDiskDoesNotStopWhatHasRoomInTheCurrentFile) {
  append(10);
  disk_.set_capacity(disk_.bytes_used());
  EXPECT_EQ(append(10).outcome, Outcome::kWritten);
  EXPECT_TRUE(journal_.sync());
}

TEST_F(JournalTest, NothingIsAcceptedAfterAFailedSync) {
  append(10);
  EXPECT_TRUE(journal_.sync());
  append(10);
  const JournalPosition durable = journal_.durable();
  disk_.fail({.operation = Operation::kSync, .nth = 1});
  EXPECT_FALSE(journal_.sync());
  EXPECT_TRUE(journal_.failure());
  EXPECT_FALSE(journal_.sync()) << "a second sync proves nothing";
  EXPECT_EQ(append(10).outcome, Outcome::kFailed);
  EXPECT_FALSE(journal_.prepare());
  EXPECT_EQ(journal_.durable(), durable);
}

TEST_F(JournalTest, NothingIsAcceptedAfterAFailedWrite) {
  append(10);
  disk_.fail({.operation = Operation::kWrite, .nth = 1, .short_bytes = 30});
  EXPECT_EQ(append(10).outcome, Outcome::kFailed);
  EXPECT_EQ(append(10).outcome, Outcome::kFailed);
  EXPECT_FALSE(journal_.sync());
}

TEST_F(JournalTest, RetiredFilesAreRemovedAndForgotten) {
  for (int i = 0; i < 5; ++i) append(3000);
  EXPECT_TRUE(journal_.sync());
  EXPECT_FALSE(journal_.retire(3));
  EXPECT_EQ(journal_.closed_files().size(), 1u);
  EXPECT_EQ(files().size(), 2u);
  EXPECT_EQ(files().front(), journal_.closed_files().front().name.text());
}

TEST_F(JournalTest, SpaceIsFilledOnceAheadOfManySmallSyncs) {
  const auto synced_record = [this] {
    const std::uint64_t writes = disk_.count(Operation::kWrite);
    append(10);
    EXPECT_TRUE(journal_.sync());
    return disk_.count(Operation::kWrite) - writes;
  };
  synced_record();  // makes the file
  for (int i = 0; i < 14; ++i) EXPECT_EQ(synced_record(), 1u);
  EXPECT_EQ(synced_record(), 2u) << "the zeros";
  EXPECT_EQ(synced_record(), 1u);
  EXPECT_EQ(journal_.counters().writes, 17u) << "zeros are nothing that was appended";
  Random random(1);
  disk_.crash(random);
  EXPECT_EQ(restart(disk_).recovered.messages, 17u);
}

TEST_F(JournalTest, SpaceIsNotFilledAheadOfLargeSyncs) {
  Journal journal(disk_, {std::uint64_t{1} << 20, [this] { return salt_++; }}, 100);
  const auto append_synced = [&] {
    RecordBatch batch;
    batch.add_message({}, message(std::string(20'000, 'm')), {{{1, ++seq_}, 0, false}}, {});
    journal.append(batch);
    EXPECT_TRUE(journal.sync());
  };
  append_synced();
  const std::uint64_t writes = disk_.count(Operation::kWrite);
  for (int i = 0; i < 30; ++i) append_synced();
  EXPECT_EQ(disk_.count(Operation::kWrite), writes + 30);
}

TEST_F(JournalTest, NothingIsAcceptedAfterSpaceCouldNotBeFilled) {
  for (int i = 0; i < 15; ++i) {
    append(10);
    EXPECT_TRUE(journal_.sync());
  }
  append(10);
  disk_.fail({.operation = Operation::kWrite, .nth = 1});
  EXPECT_TRUE(journal_.sync()) << "what was appended is durable";
  EXPECT_EQ(journal_.durable(), journal_.written());
  EXPECT_EQ(append(10).outcome, Outcome::kFailed);
}

TEST_F(JournalTest, CountsWhatItWrote) {
  append(10);
  append(10);
  journal_.sync();
  EXPECT_EQ(journal_.counters().records, 2u);
  EXPECT_EQ(journal_.counters().writes, 2u);
  EXPECT_EQ(journal_.counters().syncs, 1u);
  EXPECT_EQ(journal_.counters().bytes, journal_.written());
}

}  // namespace
}  // namespace leveret::queue::store::journal_test
