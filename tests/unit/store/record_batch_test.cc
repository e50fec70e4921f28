#include "queue/store/records/record_batch.h"

#include <gtest/gtest.h>

#include "disk_words.h"
#include "store_words.h"

namespace leveret::queue::store::record_batch_test {
namespace {

TEST(RecordBatch, LargeImageIsWrittenFromItsMessage) {
  const MessageRef large = message(std::string(100'000, 'x'));
  const MessageRef small = message("small");
  RecordBatch batch;
  batch.add(RecordType::kFileHeader, encode_file_header(FileKind::kJournal));
  batch.add_message({}, small, {{{1, 1}, 0, false}}, {});
  batch.add_message({}, large, {{{1, 2}, 0, false}}, {});
  batch.add_mark({1, 2});
  batch.seal(journal_name(1), 0);
  bool by_reference = false;
  std::uint64_t bytes = 0;
  for (const iovec& part : batch.parts()) {
    by_reference |= part.iov_base == large->body().data();
    EXPECT_NE(part.iov_base, small->body().data());
    bytes += part.iov_len;
  }
  EXPECT_TRUE(by_reference);
  EXPECT_EQ(bytes, batch.bytes());
  FakeDisk disk;
  const auto file = create(disk, journal_name(1).text());
  ASSERT_FALSE(file->write_at(0, batch.parts()));
  EXPECT_EQ(read_records(disk, journal_name(1)).offsets.size(), 4u);
  EXPECT_EQ(restart(disk, false).queue(1), "1:small* 2:xxxxxxxx*");
}

TEST(RecordBatch, IsSealedAgainForAnotherPlace) {
  RecordBatch batch;
  batch.add_message({}, message("m"), {{{1, 1}, 0, false}}, {});
  FakeDisk disk;
  const auto write_to = [&](std::uint32_t number) {
    const std::string header = Records(FileKind::kJournal).bytes(journal_name(number));
    disk.put(journal_name(number).text(), header);
    batch.seal(journal_name(number), header.size());
    ASSERT_FALSE(open(disk, journal_name(number).text())->write_at(header.size(), batch.parts()));
    EXPECT_EQ(read_records(disk, journal_name(number)).offsets.size(), 2u);
  };
  write_to(1);
  write_to(2);
}

TEST(RecordBatch, KnowsWhereItsRecordsAre) {
  RecordBatch batch;
  const auto first = batch.add_message({}, message("first"), {{{1, 1}, 0, false}}, {});
  const auto second =
      batch.add_message({}, message(std::string(20'000, 'b')), {{{1, 2}, 0, false}}, {});
  EXPECT_EQ(batch.record_offset(first), 0u);
  EXPECT_EQ(batch.record_offset(second), batch.record_size(first));
  EXPECT_EQ(batch.record_size(first) + batch.record_size(second), batch.bytes());
  EXPECT_EQ(batch.bytes() % kRecordAlignment, 0u);
}

TEST(RecordBatch, IsEmptyAndUsableAfterClear) {
  RecordBatch batch;
  batch.add_message({}, message(std::string(20'000, 'b')), {{{1, 1}, 0, false}}, {});
  batch.clear();
  EXPECT_TRUE(batch.empty());
  EXPECT_EQ(batch.bytes(), 0u);
  EXPECT_TRUE(batch.parts().empty());
  batch.add_mark({1, 1});
  EXPECT_EQ(batch.records(), 1u);
}

TEST(RecordBatch, SettlesAndMarksAreReadBackAndNothingElseIsTakenForThem) {
  std::vector<SettleRun> runs;
  EXPECT_TRUE(parse_settles("", &runs));
  EXPECT_TRUE(runs.empty());
  EXPECT_FALSE(parse_settles(std::string(19, '\0'), &runs));
  DeliveryMark mark;
  EXPECT_FALSE(parse_mark(std::string(15, '\0'), &mark));
  EXPECT_FALSE(parse_mark(std::string(17, '\0'), &mark));
  EXPECT_TRUE(parse_mark(std::string(16, '\1'), &mark));
}

}  // namespace
}  // namespace leveret::queue::store::record_batch_test
