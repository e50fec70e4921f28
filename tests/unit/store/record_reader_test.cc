#include "queue/store/records/record_reader.h"

#include <algorithm>
#include <cerrno>
#include <gtest/gtest.h>

#include "disk_words.h"
#include "store_words.h"

namespace leveret::queue::store::record_reader_test {
namespace {

const FileName kName = journal_name(3);

Records sample() {
  Records records(FileKind::kJournal);
  records.publish("first", {{{1, 1}, 0, false}})
      .publish(std::string(300, 'b'), {{{1, 2}, 0, false}, {{2, 1}, 0, false}})
      .settle({1, 1}, 2)
      .mark(1, 2)
      .publish("last", {{{2, 2}, 0, false}});
  return records;
}

TEST(RecordReader, GivesEveryRecordInItsPlace) {
  FakeDisk disk;
  Records records = sample();
  disk.put(kName.text(), records.bytes(kName));
  const ReadRecords read = read_records(disk, kName);
  ASSERT_EQ(read.offsets.size(), 6u);
  for (std::size_t i = 0; i < 6; ++i) EXPECT_EQ(read.offsets[i], records.begin(i));
  EXPECT_EQ(read.sound_end, records.size());
  EXPECT_EQ(read.tail_bytes, 0u);
}

TEST(RecordReader, FlippedBitInAnyByteCostsOneRecordAtMost) {
  Records records = sample();
  const std::string whole = records.bytes(kName);
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string bytes = whole;
    bytes[at] = static_cast<char>(bytes[at] ^ (1 << at % 8));
    FakeDisk disk;
    disk.put(kName.text(), bytes);
    const ReadRecords read = read_records(disk, kName);
    std::vector<std::uint64_t> expected;
    for (std::size_t i = 0; i < 6; ++i) {
      const std::uint64_t end = i + 1 < 6 ? records.begin(i + 1) : whole.size();
      const bool hit = at >= records.begin(i) && at < end;
      // Nothing is lost with the zeros that fill a record up to its alignment.
      const bool lost = hit && std::find(read.offsets.begin(), read.offsets.end(),
                                         records.begin(i)) == read.offsets.end();
      if (!lost) expected.push_back(records.begin(i));
      if (lost) {
        EXPECT_TRUE(!read.damages.empty() || read.tail_bytes > 0) << at;
      } else if (hit) {
        EXPECT_GE(at, end - 7) << "damage was not noticed";
      }
    }
    EXPECT_EQ(read.offsets, expected) << at;
  }
}

TEST(RecordReader, ZerosBehindTheRecordsAreSpaceAndNoDamage) {
  FakeDisk disk;
  Records records = sample();
  disk.put(kName.text(), records.bytes(kName) + std::string(70000, '\0'));
  const ReadRecords read = read_records(disk, kName);
  EXPECT_EQ(read.offsets.size(), 6u);
  EXPECT_EQ(read.sound_end, records.size());
  EXPECT_TRUE(read.damages.empty());
  EXPECT_EQ(read.tail_bytes, 0u);
}

TEST(RecordReader, CutAnywhereLosesOnlyWhatIsBehind) {
  Records records = sample();
  const std::string whole = records.bytes(kName);
  for (std::size_t size = 0; size < whole.size(); ++size) {
    FakeDisk disk;
    disk.put(kName.text(), whole.substr(0, size));
    const ReadRecords read = read_records(disk, kName);
    std::size_t sound = 0;
    for (std::size_t i = 0; i < 6; ++i) {
      const std::uint64_t end = i + 1 < 6 ? records.begin(i + 1) : whole.size();
      if (end - 7 <= size) sound += end <= size || read.offsets.size() > i ? 1 : 0;
    }
    EXPECT_EQ(read.offsets.size(), sound) << size;
    EXPECT_TRUE(read.damages.empty()) << size;
  }
}

TEST(RecordReader, StretchOfZerosInTheMiddleIsDamageAndReadingGoesOn) {
  FakeDisk disk;
  Records records = sample();
  std::string bytes = records.bytes(kName);
  std::fill(bytes.begin() + static_cast<std::ptrdiff_t>(records.begin(1)),
            bytes.begin() + static_cast<std::ptrdiff_t>(records.begin(4)), '\0');
  disk.put(kName.text(), bytes);
  const ReadRecords read = read_records(disk, kName);
  EXPECT_EQ(read.offsets, (std::vector{records.begin(0), records.begin(4), records.begin(5)}));
  ASSERT_EQ(read.damages.size(), 1u);
  EXPECT_EQ(read.damages[0].file, kName.text());
  EXPECT_EQ(read.damages[0].offset, records.begin(1));
  EXPECT_EQ(read.damages[0].bytes, records.begin(4) - records.begin(1));
}

TEST(RecordReader, TakesNoRecordOfAnotherFileOrPlace) {
  Records records = sample();
  const std::string other = records.bytes(journal_name(4));
  const std::string own = records.bytes(kName);
  {
    FakeDisk disk;
    disk.put(kName.text(), other);
    EXPECT_TRUE(read_records(disk, kName).offsets.empty());
  }
  FileName same_number = kName;
  same_number.salt ^= 1;
  {
    FakeDisk disk;
    disk.put(same_number.text(), own);
    EXPECT_TRUE(read_records(disk, same_number).offsets.empty());
  }
  FakeDisk disk;
  disk.put(kName.text(), own.substr(records.begin(1)));
  EXPECT_TRUE(read_records(disk, kName).offsets.empty());
}

TEST(RecordReader, BodyThatLooksLikeRecordsIsNone) {
  Records inner = sample();
  Records records(FileKind::kJournal);
  // Made by a client that knows the file's number, but not its salt.
  FileName guessed = kName;
  guessed.salt = 0;
  records.publish(inner.bytes(guessed), {{{1, 1}, 0, false}}).mark(1, 1);
  std::string bytes = records.bytes(kName);
  bytes[records.begin(1)] ^= 1;
  FakeDisk disk;
  disk.put(kName.text(), bytes);
  EXPECT_EQ(read_records(disk, kName).offsets, (std::vector{records.begin(0), records.begin(2)}));
}

TEST(RecordReader, TellsWhatTheDiskWouldNotGive) {
  FakeDisk disk;
  Records records = sample();
  disk.put(kName.text(), records.bytes(kName));
  disk.fail({.operation = FakeDisk::Operation::kRead, .nth = 1, .code = EIO, .lasting = true});
  const auto file = open(disk, kName.text());
  RecordReader reader(*file, kName, 0, records.size(), [](const Damage&) {});
  EXPECT_FALSE(reader.next());
  EXPECT_EQ(code(reader.read_failure()), EIO);
}

}  // namespace
}  // namespace leveret::queue::store::record_reader_test
