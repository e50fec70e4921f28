#include <algorithm>
#include <gtest/gtest.h>

#include "queue/store/disk/file_name.h"
#include "queue/store/records/record_reader.h"
#include "queue/store/saved_state.h"
#include "tests/unit/store/disk_words.h"
#include "tests/unit/store/sample_store.h"

namespace leveret::queue::store::verify_test {
namespace {

class Verify : public testing::Test {
 protected:
  void SetUp() override { make_sample_store(disk); }

  std::uint64_t count(const Verification& result, FileUse use) const {
    return result.files[static_cast<std::size_t>(use)].files;
  }
  std::vector<std::string> files_of(FileKind kind) {
    std::vector<std::string> names;
    for (const std::string& name : store_files(disk)) {
      const auto parsed = FileName::parse(name);
      if (parsed && parsed->kind == kind) names.push_back(name);
    }
    return names;
  }
  // Where the records of a file begin, and where the last one ends.
  std::vector<std::uint64_t> borders(const std::string& name) {
    std::vector<std::uint64_t> offsets;
    const auto file = disk.open(name, Disk::OpenMode::kRead);
    RecordReader reader(**file, *FileName::parse(name), 0, *(*file)->size(), [](const Damage&) {});
    while (const auto record = reader.next()) offsets.push_back(record->offset);
    offsets.push_back(reader.sound_end());
    return offsets;
  }

  FakeDisk disk;
};

std::string text_of(const std::vector<Damage>& damages) {
  std::string text;
  for (const Damage& damage : damages) {
    text += damage.file + " " + std::to_string(damage.offset) + "+" + std::to_string(damage.bytes) +
            ": " + damage.what + "\n";
  }
  return text;
}

TEST_F(Verify, SoundStoreIsSoundAndIsNotChanged) {
  const auto changes = disk.changes();
  const Verification result = verified(disk);
  EXPECT_TRUE(result.sound()) << text_of(result.damages);
  EXPECT_EQ(text_of(result.harmless), "");
  EXPECT_EQ(result.missing(), 0u);
  EXPECT_EQ(disk.changes(), changes);
  EXPECT_EQ(count(result, FileUse::kState), 2u);
  EXPECT_GE(count(result, FileUse::kJournal), 2u);
  EXPECT_GE(count(result, FileUse::kSegment), 1u);
  EXPECT_EQ(count(result, FileUse::kSetAside), 0u);
}

TEST_F(Verify, EmptyDirectoryIsSound) {
  FakeDisk empty;
  const Verification result = verified(empty);
  EXPECT_TRUE(result.sound());
  EXPECT_EQ(result.messages(), 0u);
}

TEST_F(Verify, CountsAreThoseOfABroker) {
  const Names names = names_in(disk);
  const Verification result = verified(disk);
  ASSERT_EQ(result.queues.size(), 4u);
  std::uint64_t total = 0;
  for (const VerifiedQueue& queue : result.queues) {
    EXPECT_EQ(queue.messages, names.at(queue.id).size()) << queue.id;
    total += names.at(queue.id).size();
  }
  EXPECT_EQ(result.messages(), total);
  EXPECT_EQ(names.at(kShared).size(), 30u);
  EXPECT_EQ(names.at(kEmptied).size(), 0u);
  std::uint64_t bytes = 0;
  for (int i = 0; i < 90; i += 3) bytes += static_cast<std::uint64_t>(100 + i);
  EXPECT_EQ(result.queues[2].bytes, bytes);
}

TEST_F(Verify, ProgressEndsAtItsTotal) {
  std::uint64_t last = 0;
  std::uint64_t of = 0;
  ASSERT_TRUE(verify(disk, [&](std::uint64_t done, std::uint64_t total) {
    EXPECT_GE(done, last);
    last = done;
    of = total;
  }));
  EXPECT_GT(of, 0u);
  EXPECT_EQ(last, of);
}

TEST_F(Verify, TornRecordThatBeginsWithZerosIsReportedFromItsBeginning) {
  const std::string name = files_of(FileKind::kJournal).back();
  const std::uint64_t end = borders(name).back();
  flip(disk, name, end + 1);
  const Verification result = verified(disk);
  const auto& found = result.damages.empty() ? result.harmless : result.damages;
  ASSERT_EQ(found.size(), 1u) << text_of(found);
  EXPECT_EQ(found.front().offset, end);
  EXPECT_EQ(found.front().bytes, 2u);
}

// Every kind of file, at bytes all over it.
TEST_F(Verify, FlippedBitIsFoundInItsRecord) {
  for (const std::string& name : store_files(disk)) {
    const auto offsets = borders(name);
    const std::uint64_t size = file_size(disk, name);
    const std::uint64_t end = offsets.back();
    for (std::uint64_t at = 0; at < size; at += at < end ? 13 : 997) {
      flip(disk, name, at);
      const Verification result = verified(disk);
      // What was not synced yet, as far as the journal knows, a crash may have left so.
      const bool unfinished = result.damages.empty();
      ASSERT_FALSE(unfinished && name != files_of(FileKind::kJournal).back()) << name << " " << at;
      const auto& found = unfinished ? result.harmless : result.damages;
      ASSERT_FALSE(found.empty()) << name << " " << at;
      const Damage& damage = found.front();
      ASSERT_EQ(damage.file, name) << at << "\n" << text_of(result.damages);
      ASSERT_LE(result.damaged_files().size(), 1u) << text_of(result.damages);
      if (at < end) {
        const auto next = std::upper_bound(offsets.begin(), offsets.end(), at);
        ASSERT_GE(damage.offset, *std::prev(next)) << name << " " << at;
        ASSERT_LT(damage.offset, *next) << name << " " << at;
      } else if (at < end + kRecordHeaderBytes) {
        ASSERT_EQ(damage.offset, end) << name;
      } else {
        ASSERT_EQ(damage.offset, at) << name;
        ASSERT_EQ(damage.bytes, 1u) << name;
      }
      flip(disk, name, at);
    }
  }
  EXPECT_TRUE(verified(disk).sound());
}

TEST_F(Verify, MessagesThatDamageTakesAwayAreNotCountedButKnownToBeMissing) {
  const std::uint64_t before = verified(disk).messages();
  std::uint64_t missing = 0;
  for (const std::string& segment : files_of(FileKind::kSegment)) {
    auto offsets = borders(segment);
    offsets.pop_back();
    for (std::uint64_t offset : offsets) {
      flip(disk, segment, offset + 30);
      const Verification result = verified(disk);
      EXPECT_EQ(result.messages() + result.missing(), before);
      EXPECT_LE(result.missing(), 1u);
      missing += result.missing();
      flip(disk, segment, offset + 30);
    }
  }
  EXPECT_GT(missing, 30u);
}

TEST_F(Verify, MissingSegmentIsDamage) {
  const std::string segment = files_of(FileKind::kSegment).front();
  const std::uint64_t before = verified(disk).messages();
  ASSERT_FALSE(disk.remove(segment));
  const Verification result = verified(disk);
  ASSERT_EQ(result.damages.size(), 1u) << text_of(result.damages);
  EXPECT_EQ(result.damages[0].what, "the file is missing");
  EXPECT_LT(result.messages(), before);
  EXPECT_GT(result.missing(), 0u);
}

TEST_F(Verify, SegmentThatWasCutIsDamage) {
  const std::uint64_t before = verified(disk).messages();
  std::uint64_t missing = 0;
  for (const std::string& name : files_of(FileKind::kSegment)) {
    FakeDisk copy;
    copy_files(disk, copy);
    copy.cut_tail(name, file_size(disk, name) / 2);
    EXPECT_FALSE(verified(copy).sound());
    // Between two records nothing looks torn; the message that stood there may be settled.
    for (std::uint64_t border : borders(name)) {
      copy.put(name, disk.durable(name)->substr(0, border));
      const Verification cut = verified(copy);
      EXPECT_EQ(cut.messages() + cut.missing(), before);
      EXPECT_TRUE(!cut.sound() || cut.missing() == 0);
      missing += cut.missing();
    }
    copy.put(name, *disk.durable(name));
    copy.zero_tail(name, 300);
    EXPECT_FALSE(verified(copy).sound());
  }
  EXPECT_GT(missing, 30u);
}

TEST_F(Verify, MissingCopyOfTheStateIsDamage) {
  for (const std::string& name : files_of(FileKind::kState)) {
    FakeDisk copy;
    copy_files(disk, copy);
    ASSERT_FALSE(copy.remove(name));
    const Verification result = verified(copy);
    ASSERT_EQ(result.damages.size(), 1u);
    EXPECT_EQ(result.damages[0].what, "one of the two copies is missing");
    EXPECT_EQ(result.messages(), verified(disk).messages());
  }
}

TEST_F(Verify, WithoutTheStateItSaysThatMessagesMayBeMissing) {
  for (const std::string& name : files_of(FileKind::kState)) ASSERT_FALSE(disk.remove(name));
  const Verification result = verified(disk);
  EXPECT_FALSE(result.sound());
  EXPECT_TRUE(result.pages_unknown);
}

TEST_F(Verify, HalfOfWhatACrashInterruptedIsHarmless) {
  // A page and a state that were being written.
  disk.put(FileName{FileKind::kSegment, 900, 1, 0}.text(), "half");
  disk.put(FileName{FileKind::kState, 900, 1, 0}.text(), "half");
  const Verification result = verified(disk);
  EXPECT_TRUE(result.sound()) << text_of(result.damages);
  EXPECT_EQ(result.harmless.size(), 2u);
  EXPECT_EQ(count(result, FileUse::kLeftOver), 2u);
}

// Power is cut at every operation of a broker; what is found then is not held against the disk.
TEST_F(Verify, WhatACrashLeavesIsNoDamage) {
  bool finished = false;
  for (std::uint64_t at = 1; !finished; ++at) {
    for (const auto unsynced : {FakeDisk::Unsynced::kRandom, FakeDisk::Unsynced::kNothing,
                                FakeDisk::Unsynced::kEverything}) {
      FakeDisk store(at);
      store.crash_after(at);
      finished = true;
      try {
        make_sample_store(store);
      } catch (const PowerCut&) {
        finished = false;
      }
      if (finished) break;
      Random random(at);
      store.crash(random, {unsynced, true});
      const Verification result = verified(store);
      for (const Damage& damage : result.damages) {
        // Blocks in the middle of what nobody was told of may be gone.
        const auto name = FileName::parse(damage.file);
        if (unsynced == FakeDisk::Unsynced::kRandom && name->kind == FileKind::kJournal) continue;
        ASSERT_NE(damage.what.find("a start cuts it off"), std::string::npos)
            << at << "\n"
            << text_of(result.damages);
      }
      std::uint64_t delivered = 0;
      for (const auto& [id, names] : names_in(store)) delivered += names.size();
      ASSERT_EQ(result.messages(), delivered) << at;
    }
  }
}

// As a process that is killed within a large write leaves it: whole sectors of it are there.
TEST_F(Verify, WriteThatWasCutShortIsNoDamage) {
  const std::string newest = files_of(FileKind::kJournal).back();
  const auto offsets = borders(newest);
  const std::string sound = content(disk, newest);
  std::size_t tried = 0;
  for (std::uint64_t cut = 512; cut < offsets.back(); cut += 512) {
    const auto record = std::prev(std::upper_bound(offsets.begin(), offsets.end(), cut));
    // Between two records it is no torn one.
    if (*record == cut || sound[cut - 1] == '\0') continue;
    disk.put(newest, sound.substr(0, cut) + std::string(sound.size() - cut, '\0'));
    const Verification result = verified(disk);
    EXPECT_TRUE(result.sound()) << cut << "\n" << text_of(result.damages);
    ASSERT_EQ(result.harmless.size(), 1u) << cut;
    EXPECT_EQ(result.harmless[0].offset, *record);
    ++tried;
  }
  EXPECT_GT(tried, 0u);
}

TEST_F(Verify, FilesThatWereSetAsideAreOnlyCounted) {
  disk.put(set_aside_name(FileName{FileKind::kSegment, 900, 1, 0}.text()), "anything");
  disk.put("notes.txt", "mine");
  const Verification result = verified(disk);
  EXPECT_TRUE(result.sound());
  EXPECT_EQ(count(result, FileUse::kSetAside), 1u);
}

TEST_F(Verify, BlockThatTheDiskDoesNotGiveIsDamage) {
  disk.fail({FakeDisk::Operation::kRead, 1, 5, true});
  const Verification result = verified(disk);
  ASSERT_FALSE(result.sound());
  EXPECT_NE(result.damages[0].what.find("read "), std::string::npos) << result.damages[0].what;
}

TEST_F(Verify, NewerVersionIsRefusedNotDamaged) {
  const std::string name = files_of(FileKind::kState).front();
  const FileName parsed = *FileName::parse(name);
  RecordBatch batch;
  std::string header = encode_file_header(FileKind::kState);
  header[8] = 9;
  batch.add(RecordType::kFileHeader, header);
  batch.seal(parsed, 0);
  std::string content;
  for (const iovec& part : batch.parts()) {
    content.append(static_cast<const char*>(part.iov_base), part.iov_len);
  }
  disk.put(name, content + disk.durable(name)->substr(content.size()));
  const Verification result = verified(disk);
  ASSERT_TRUE(result.refusal);
  EXPECT_NE(result.refusal->find("format version 9"), std::string::npos);
}

}  // namespace
}  // namespace leveret::queue::store::verify_test
