// What both disks promise: the real one and the one of simulations.
#include "queue/store/disk/disk.h"

#include <algorithm>
#include <cerrno>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>

#include "disk_words.h"
#include "fake_disk.h"
#include "queue/store/disk/posix_disk.h"

namespace leveret::queue::store::disk_test {
namespace {

struct PosixKind {
  void reopen() { disk = *open_posix_disk(directory.path()); }
  TemporaryDirectory directory;
  std::unique_ptr<Disk> disk = *open_posix_disk(directory.path());
};

struct FakeKind {
  void reopen() {
    Random random(1);
    fake->crash(random, {FakeDisk::Unsynced::kNothing, false});
  }
  std::unique_ptr<FakeDisk> fake = std::make_unique<FakeDisk>();
  Disk* disk = fake.get();
};

template <typename Kind>
class AnyDisk : public ::testing::Test {
 protected:
  Kind kind_;
  Disk& disk() { return *kind_.disk; }
};

using Kinds = ::testing::Types<PosixKind, FakeKind>;
TYPED_TEST_SUITE(AnyDisk, Kinds);

TYPED_TEST(AnyDisk, CreateRefusesANameThatExists) {
  Disk& disk = this->disk();
  ASSERT_FALSE(write(*create(disk, "a"), 0, "kept"));
  const auto again = disk.open("a", Disk::OpenMode::kCreate);
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().code, EEXIST);
  EXPECT_EQ(again.error().what, "create a: File exists");
  EXPECT_EQ(content(disk, "a"), "kept");
}

TYPED_TEST(AnyDisk, OpenRefusesANameThatDoesNotExist) {
  Disk& disk = this->disk();
  for (const auto mode : {Disk::OpenMode::kRead, Disk::OpenMode::kReadWrite}) {
    const auto opened = disk.open("none", mode);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().what, "open none: No such file or directory");
    EXPECT_EQ(code(opened), ENOENT);
  }
  EXPECT_EQ(disk.list()->size(), 0u);
}

TYPED_TEST(AnyDisk, PartsAreWrittenOneBehindTheOther) {
  const auto file = create(this->disk(), "a");
  std::string first = "one", second = "two", third = "three";
  const std::vector<iovec> parts = {{first.data(), first.size()},
                                    {nullptr, 0},
                                    {second.data(), second.size()},
                                    {third.data(), third.size()},
                                    {third.data(), 0}};
  ASSERT_FALSE(file->write_at(0, parts));
  EXPECT_EQ(read_all(*file), "onetwothree");
  ASSERT_FALSE(file->write_at(3, {}));
  EXPECT_EQ(read_all(*file), "onetwothree");
}

TYPED_TEST(AnyDisk, ThousandsOfPartsAreWritten) {
  const auto file = create(this->disk(), "a");
  std::string letters, expected;
  for (int i = 0; i < 5000; ++i) letters += static_cast<char>('a' + i % 26);
  std::vector<iovec> parts;
  for (std::size_t i = 0; i < letters.size(); ++i) {
    parts.push_back({&letters[i], i % 7 == 0 ? 0u : 1u});
    if (i % 7 != 0) expected += letters[i];
  }
  ASSERT_FALSE(file->write_at(10, parts));
  EXPECT_EQ(read_all(*file), std::string(10, '\0') + expected);
}

TYPED_TEST(AnyDisk, WritesReplaceWhatWasThere) {
  const auto file = create(this->disk(), "a");
  ASSERT_FALSE(write(*file, 0, std::string(3000, 'x')));
  ASSERT_FALSE(write(*file, 500, std::string(1100, 'y')));
  EXPECT_EQ(read_all(*file),
            std::string(500, 'x') + std::string(1100, 'y') + std::string(1400, 'x'));
}

TYPED_TEST(AnyDisk, AWriteBeyondTheEndLeavesZeros) {
  const auto file = create(this->disk(), "a");
  ASSERT_FALSE(write(*file, 0, "ab"));
  ASSERT_FALSE(write(*file, 1500, "c"));
  EXPECT_EQ(read_all(*file), "ab" + std::string(1498, '\0') + "c");
}

TYPED_TEST(AnyDisk, AReadEndsAtTheEndOfTheFile) {
  const auto file = create(this->disk(), "a");
  ASSERT_FALSE(write(*file, 0, "abcdef"));
  std::string into(4, '?');
  EXPECT_EQ(*file->read_at(1, {into.data(), 4}), 4u);
  EXPECT_EQ(into, "bcde");
  EXPECT_EQ(*file->read_at(4, {into.data(), 4}), 2u);
  EXPECT_EQ(into, "efde");
  EXPECT_EQ(*file->read_at(6, {into.data(), 4}), 0u);
  EXPECT_EQ(*file->read_at(100000, {into.data(), 4}), 0u);
  EXPECT_EQ(*file->read_at(0, {}), 0u);
}

TYPED_TEST(AnyDisk, AFileOpenedForReadingIsNotChanged) {
  Disk& disk = this->disk();
  ASSERT_FALSE(write(*create(disk, "a"), 0, "kept"));
  const auto file = *disk.open("a", Disk::OpenMode::kRead);
  EXPECT_EQ(sentence(write(*file, 0, "lost")), "write a: Bad file descriptor");
  EXPECT_EQ(code(file->allocate(100)), EBADF);
  EXPECT_EQ(code(file->truncate(1)), EINVAL);
  EXPECT_EQ(read_all(*file), "kept");
}

TYPED_TEST(AnyDisk, AllocateAddsZerosAndKeepsWhatIsThere) {
  const auto file = create(this->disk(), "a");
  ASSERT_FALSE(write(*file, 0, "abc"));
  ASSERT_FALSE(file->allocate(2000));
  EXPECT_EQ(read_all(*file), "abc" + std::string(1997, '\0'));
  ASSERT_FALSE(file->allocate(10));
  ASSERT_FALSE(file->allocate(0));
  EXPECT_EQ(*file->size(), 2000u);
}

TYPED_TEST(AnyDisk, TruncateShortensAndLengthens) {
  const auto file = create(this->disk(), "a");
  ASSERT_FALSE(write(*file, 0, std::string(1000, 'x')));
  ASSERT_FALSE(file->truncate(700));
  EXPECT_EQ(read_all(*file), std::string(700, 'x'));
  ASSERT_FALSE(file->truncate(1100));
  EXPECT_EQ(read_all(*file), std::string(700, 'x') + std::string(400, '\0'));
  ASSERT_FALSE(file->truncate(0));
  EXPECT_EQ(read_all(*file), "");
}

TYPED_TEST(AnyDisk, TwoOpenFilesOfOneNameShareTheirContent) {
  Disk& disk = this->disk();
  const auto first = create(disk, "a");
  const auto second = open(disk, "a");
  ASSERT_FALSE(write(*first, 0, "from one"));
  EXPECT_EQ(read_all(*second), "from one");
  ASSERT_FALSE(second->truncate(4));
  EXPECT_EQ(read_all(*first), "from");
}

TYPED_TEST(AnyDisk, RenameReplacesAndOpenFilesFollow) {
  Disk& disk = this->disk();
  const auto replaced = create(disk, "to");
  const auto moved = create(disk, "from");
  ASSERT_FALSE(write(*replaced, 0, "old"));
  ASSERT_FALSE(write(*moved, 0, "new"));
  ASSERT_FALSE(disk.rename("from", "to"));
  EXPECT_EQ(*disk.list(), std::vector<std::string>{"to"});
  EXPECT_EQ(content(disk, "to"), "new");
  EXPECT_EQ(read_all(*replaced), "old");
  ASSERT_FALSE(write(*moved, 3, "er"));
  EXPECT_EQ(content(disk, "to"), "newer");
  ASSERT_FALSE(disk.rename("to", "to"));
  EXPECT_EQ(content(disk, "to"), "newer");
}

TYPED_TEST(AnyDisk, RenameAndRemoveNameWhatIsMissing) {
  Disk& disk = this->disk();
  EXPECT_EQ(sentence(disk.rename("x", "y")), "rename x to y: No such file or directory");
  EXPECT_EQ(sentence(disk.remove("x")), "remove x: No such file or directory");
}

TYPED_TEST(AnyDisk, ARemovedFileStaysUsableWhileOpen) {
  Disk& disk = this->disk();
  const auto file = create(disk, "a");
  ASSERT_FALSE(disk.remove("a"));
  EXPECT_TRUE(disk.list()->empty());
  ASSERT_FALSE(write(*file, 0, "still here"));
  ASSERT_FALSE(file->sync());
  EXPECT_EQ(read_all(*file), "still here");
  EXPECT_EQ(content(disk, (static_cast<void>(create(disk, "a")), "a")), "");
}

TYPED_TEST(AnyDisk, ListIsSorted) {
  Disk& disk = this->disk();
  const std::vector<std::string> names = {"FORMAT", "a", "b-10", "b-9", "c"};
  for (const auto i : {3, 0, 4, 1, 2}) create(disk, names[static_cast<std::size_t>(i)]);
  EXPECT_EQ(*disk.list(), names);
}

TYPED_TEST(AnyDisk, SyncedContentAndNamesAreThereWhenOpenedAgain) {
  {
    const auto file = create(this->disk(), "a");
    ASSERT_FALSE(write(*file, 0, "abc"));
    ASSERT_FALSE(file->sync());
    ASSERT_FALSE(this->disk().sync_directory());
  }
  this->kind_.reopen();
  EXPECT_EQ(content(this->disk(), "a"), "abc");
}

TYPED_TEST(AnyDisk, FreeSpaceIsPartOfTheWhole) {
  const auto space = this->disk().space();
  ASSERT_TRUE(space);
  EXPECT_GT(space->total, 0u);
  EXPECT_LE(space->free, space->total);
}

// One random operation, told to a disk; what it answers, as text.
class Player {
 public:
  explicit Player(Disk& disk) : disk_(disk) {}

  std::string play(std::uint64_t seed) {
    Random random(seed);
    const std::string name(1, static_cast<char>('a' + below(random, 4)));
    const std::uint64_t number = below(random, 3000);
    const std::uint64_t handle = below(random, 3);
    File* file = files_.count(handle) != 0 ? files_[handle].get() : nullptr;
    switch (below(random, 12)) {
      case 0:
        return open(handle, name, Disk::OpenMode::kCreate);
      case 1:
        return open(handle, name, Disk::OpenMode::kReadWrite);
      case 2:
        return open(handle, name, Disk::OpenMode::kRead);
      case 3:
        return sentence(disk_.remove(name));
      case 4:
        return sentence(disk_.rename(name, std::string(1, "abcd"[number % 4])));
      case 5:
        return list();
      case 6:
        files_.erase(handle);
        return "closed";
      case 7:
        return file == nullptr ? "" : sentence(file->allocate(number));
      case 8:
        return file == nullptr ? "" : sentence(file->truncate(number));
      case 9:
        return file == nullptr ? "" : sentence(file->sync());
      case 10:
        return file == nullptr ? "" : read_all(*file);
      default:
        return file == nullptr ? "" : write_some(*file, number, &random);
    }
  }

 private:
  std::string open(std::uint64_t handle, const std::string& name, Disk::OpenMode mode) {
    auto opened = disk_.open(name, mode);
    if (!opened) return opened.error().what;
    files_[handle] = std::move(*opened);
    return "opened";
  }

  std::string list() {
    std::string all;
    for (const std::string& name : *disk_.list()) all += name + content(disk_, name);
    return all;
  }

  static std::string write_some(File& file, std::uint64_t offset, Random* random) {
    const auto letter = static_cast<char>(below(*random, 251));
    std::string first(below(*random, 700), letter);
    std::string second(below(*random, 3), 'z');
    const std::vector<iovec> parts = {{first.data(), first.size()}, {second.data(), second.size()}};
    return sentence(file.write_at(offset, parts));
  }

  Disk& disk_;
  std::map<std::uint64_t, std::unique_ptr<File>> files_;
};

RC_GTEST_PROP(Disks, TheOneOfSimulationsAnswersAsTheRealOne,
              (const std::vector<std::uint64_t>& seeds)) {
  PosixKind real;
  FakeKind fake;
  Player on_real(*real.disk);
  Player on_fake(*fake.disk);
  for (const std::uint64_t seed : seeds) {
    const std::string expected = on_real.play(seed);
    RC_ASSERT(on_fake.play(seed) == expected);
  }
}

}  // namespace
}  // namespace leveret::queue::store::disk_test
