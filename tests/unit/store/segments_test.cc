#include "queue/store/pages/segments.h"

#include <cerrno>
#include <gtest/gtest.h>

#include "disk_words.h"
#include "store_words.h"

namespace leveret::queue::store::segments_test {
namespace {

using Operation = FakeDisk::Operation;

class SegmentsTest : public testing::Test {
 protected:
  PageWrite page(StoreId queue, std::uint64_t first, std::uint64_t last) {
    auto run = std::make_shared<std::vector<Entry>>();
    for (std::uint64_t seq = first; seq <= last; ++seq) {
      Entry& entry = run->emplace_back();
      entry.seq = MessageSeq(seq);
      entry.message = message("m" + std::to_string(seq));
      entry.published_at = 50;
      entry.delivery_count = 2;
    }
    return {queue, 1, std::move(run)};
  }
  std::vector<PageLocation> write(const std::vector<PageWrite>& pages) {
    const auto written = segments_.write(pages, 1000);
    EXPECT_TRUE(written);
    return *written;
  }
  std::string read(StoreId queue, const PageLocation& where) {
    std::string words;
    damages_ = 0;
    for (const PageMessage& each :
         segments_.read(queue, where, [this](const Damage&) { ++damages_; })) {
      EXPECT_EQ(each.message->body(), "m" + std::to_string(each.seq.value));
      EXPECT_EQ(each.published_wall_ms, 1050);
      EXPECT_EQ(each.delivery_count, 2u);
      words += std::to_string(each.seq.value) + " ";
    }
    return words;
  }
  std::size_t files() { return disk_.list()->size(); }

  FakeDisk disk_;
  std::uint64_t salt_ = 1;
  Segments segments_{disk_, [this] { return salt_++; }};
  int damages_ = 0;
};

TEST_F(SegmentsTest, PagesOfSeveralQueuesShareAFileAndAreReadBack) {
  const auto where = write({page(1, 1, 3), page(2, 7, 8)});
  EXPECT_EQ(files(), 1u);
  EXPECT_EQ(read(1, where[0]), "1 2 3 ");
  EXPECT_EQ(read(2, where[1]), "7 8 ");
  EXPECT_EQ(damages_, 0);
  EXPECT_EQ(read(2, where[0]), "") << "messages of another queue";
}

TEST_F(SegmentsTest, WhatWasWrittenSurvivesAPowerCut) {
  const auto where = write({page(1, 1, 3)});
  Random random(1);
  disk_.crash(random, {FakeDisk::Unsynced::kNothing, false});
  EXPECT_EQ(read(1, where[0]), "1 2 3 ");
}

TEST_F(SegmentsTest, FailedWriteLeavesNothingBehind) {
  for (const Operation operation :
       {Operation::kWrite, Operation::kSync, Operation::kSyncDirectory}) {
    disk_.fail({.operation = operation, .nth = 1, .code = ENOSPC});
    const auto written = segments_.write({page(1, 1, 3)}, 0);
    ASSERT_FALSE(written);
    EXPECT_TRUE(written.error().no_space());
    EXPECT_EQ(files(), 0u);
  }
}

TEST_F(SegmentsTest, FileGoesWithTheLastPageThatIsNeeded) {
  const auto where = write({page(1, 1, 3), page(2, 7, 8)});
  segments_.release(where[0]);
  EXPECT_FALSE(segments_.remove_unneeded());
  EXPECT_EQ(files(), 1u);
  EXPECT_EQ(read(2, where[1]), "7 8 ");
  segments_.release(where[1]);
  EXPECT_EQ(files(), 1u) << "a saved state may speak of it";
  EXPECT_FALSE(segments_.remove_unneeded());
  EXPECT_EQ(files(), 0u);
}

TEST_F(SegmentsTest, DamagedMessageIsLeftOutAndReportedAndTheFileIsSetAside) {
  const auto where = write({page(1, 1, 3)});
  const std::string name = disk_.list()->front();
  std::string bytes = content(disk_, name);
  bytes[bytes.find("m2")] ^= 1;
  disk_.put(name, bytes);
  EXPECT_EQ(read(1, where[0]), "1 3 ");
  EXPECT_EQ(damages_, 1);
  segments_.release(where[0]);
  EXPECT_FALSE(segments_.remove_unneeded());
  EXPECT_EQ(disk_.list()->front(), name + ".damaged");
}

TEST_F(SegmentsTest, LastMessageOfAPageThatIsDamagedIsReportedToo) {
  const auto where = write({page(1, 1, 3), page(1, 4, 5)});
  const std::string name = disk_.list()->front();
  std::string bytes = content(disk_, name);
  bytes[bytes.find("m3")] ^= 1;
  disk_.put(name, bytes);
  EXPECT_EQ(read(1, where[0]), "1 2 ");
  EXPECT_EQ(damages_, 1);
  EXPECT_EQ(read(1, where[1]), "4 5 ");
  EXPECT_EQ(damages_, 0);
}

TEST_F(SegmentsTest, MissingFileIsReported) {
  const auto where = write({page(1, 1, 3)});
  ASSERT_FALSE(disk_.remove(disk_.list()->front()));
  EXPECT_EQ(read(1, where[0]), "");
  EXPECT_EQ(damages_, 1);
  EXPECT_EQ(read(1, {99, 0, 10}), "");
  EXPECT_EQ(damages_, 1);
}

TEST_F(SegmentsTest, RestartGoesOnWithGreaterNumbersAndFindsItsPages) {
  const auto where = write({page(1, 1, 3)});
  Segments next(disk_, [] { return std::uint64_t{9}; });
  next.adopt(*FileName::parse(disk_.list()->front()));
  EXPECT_TRUE(next.adopt_page(where[0]));
  EXPECT_FALSE(next.adopt_page({where[0].segment + 1, 0, 0}));
  EXPECT_GT(next.next_number(), where[0].segment);
  EXPECT_EQ(next.read(1, where[0], [](const Damage&) {}).size(), 3u);
}

}  // namespace
}  // namespace leveret::queue::store::segments_test
