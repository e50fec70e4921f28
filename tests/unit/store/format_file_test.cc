#include "queue/store/disk/format_file.h"

#include <cerrno>
#include <gtest/gtest.h>

#include "disk_words.h"
#include "fake_disk.h"

namespace leveret::queue::store::format_file_test {
namespace {

using Operation = FakeDisk::Operation;

const std::string kSound = format_file_text(kDirectoryFormat);

class FormatFile : public ::testing::Test {
 protected:
  FormatCheck check() { return check_format_file(disk_); }
  void expect_sound() {
    const FormatCheck result = check();
    EXPECT_EQ(result.refusal, "");
    EXPECT_EQ(result.notice, "");
  }

  FakeDisk disk_;
  Random random_{3};
};

TEST_F(FormatFile, IsReadableByPeople) {
  EXPECT_EQ(kSound.substr(0, 32), "Leveret data directory\nformat 1\n");
  EXPECT_EQ(kSound.substr(32, 7), "crc32c ");
  EXPECT_EQ(kSound.size(), 48u);
}

TEST_F(FormatFile, IsWrittenIntoANewDirectoryAndThenFound) {
  disk_.put("leveret.lock", "1");
  expect_sound();
  EXPECT_EQ(disk_.durable("FORMAT"), kSound);
  const auto changes = disk_.changes();
  expect_sound();
  EXPECT_EQ(disk_.changes(), changes);
}

TEST_F(FormatFile, InspectionSaysWhatIsWrongAndChangesNothing) {
  const auto inspect = [this] { return inspect_format_file(disk_); };
  EXPECT_EQ(inspect().notice, "");
  disk_.put("leveret.lock", "1");
  EXPECT_EQ(inspect().notice, "");
  disk_.put("journal", "x");
  EXPECT_EQ(inspect().notice, "the file is missing");
  disk_.put("FORMAT", kSound);
  EXPECT_EQ(inspect().notice, "");
  disk_.put("FORMAT", "?");
  EXPECT_EQ(inspect().notice, "checksum does not match");
  EXPECT_EQ(inspect().refusal, "");
  disk_.put("FORMAT", format_file_text(7));
  EXPECT_EQ(inspect().notice, "");
  EXPECT_EQ(inspect().refusal, "was written by a newer Leveret: format 7, this one reads 2");
  EXPECT_EQ(disk_.changes(), 0u);
}

TEST_F(FormatFile, IsThereOrMissingWheneverThePowerGoes) {
  for (const bool damaged : {false, true}) {
    for (std::uint64_t change = 1; change <= 8; ++change) {
      FakeDisk disk(change);
      if (damaged) disk.put("FORMAT", "?");
      disk.crash_after(change);
      try {
        check_format_file(disk);
      } catch (const PowerCut&) {
      }
      disk.crash(random_);
      const FormatCheck again = check_format_file(disk);
      EXPECT_EQ(again.refusal, "") << change;
      EXPECT_EQ(content(disk, "FORMAT"), kSound) << change;
      EXPECT_EQ(code(disk.open("FORMAT.new", Disk::OpenMode::kRead)), ENOENT) << change;
    }
  }
}

TEST_F(FormatFile, OfANewerLeveretIsRefusedAndLeftAlone) {
  disk_.put("FORMAT", format_file_text(7));
  EXPECT_EQ(check().refusal, "was written by a newer Leveret: format 7, this one reads 2");
  EXPECT_EQ(disk_.changes(), 0u);
}

TEST_F(FormatFile, IsRepairedWhereverABitFlips) {
  for (std::size_t at = 0; at < kSound.size(); ++at) {
    for (int bit = 0; bit < 8; ++bit) {
      FakeDisk disk;
      std::string damaged = kSound;
      damaged[at] = static_cast<char>(damaged[at] ^ 1 << bit);
      disk.put("FORMAT", damaged);
      const FormatCheck result = check_format_file(disk);
      ASSERT_EQ(result.refusal, "");
      ASSERT_EQ(result.notice, "FORMAT was damaged; the directory is assumed to have format 1");
      ASSERT_EQ(disk.durable("FORMAT"), kSound);
      ASSERT_EQ(disk.durable("FORMAT.damaged"), damaged);
    }
  }
}

TEST_F(FormatFile, IsRepairedWhenCutLongOrEmpty) {
  for (const std::string& text :
       {std::string(), kSound.substr(0, 47), kSound + "x", std::string(48, '\0'),
        format_file_text(0), std::string(100000, 'x')}) {
    disk_.put("FORMAT", text);
    EXPECT_EQ(check().notice, "FORMAT was damaged; the directory is assumed to have format 1");
    expect_sound();
  }
}

TEST_F(FormatFile, IsWrittenWhereOnlyItIsMissing) {
  disk_.put("journal", "x");
  EXPECT_EQ(check().notice, "FORMAT was missing; the directory is assumed to have format 1");
  expect_sound();
}

TEST_F(FormatFile, ThatCannotBeReadFromTheDiskIsReplaced) {
  disk_.put("FORMAT", kSound);
  disk_.fail({.operation = Operation::kRead, .code = EIO});
  EXPECT_EQ(check().notice, "FORMAT could not be read; the directory is assumed to have format 1");
  expect_sound();
}

TEST_F(FormatFile, ThatMayNotBeReadIsAReasonToRefuse) {
  disk_.put("FORMAT", kSound);
  disk_.fail({.operation = Operation::kOpen, .code = EACCES});
  EXPECT_EQ(check().refusal, "open FORMAT: Permission denied");
}

TEST_F(FormatFile, ThatCannotBeRepairedDoesNotKeepTheBrokerFromStarting) {
  disk_.put("FORMAT", "?");
  disk_.set_capacity(1);
  const FormatCheck result = check();
  EXPECT_EQ(result.refusal, "");
  EXPECT_EQ(result.notice,
            "FORMAT was damaged; the directory is assumed to have format 1, but write FORMAT.new: "
            "No space left on device");
}

TEST_F(FormatFile, ThatCannotBeWrittenAtFirstIsAReasonToRefuse) {
  disk_.set_capacity(0);
  EXPECT_EQ(check().refusal, "write FORMAT.new: No space left on device");
}

}  // namespace
}  // namespace leveret::queue::store::format_file_test
