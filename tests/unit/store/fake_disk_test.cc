#include "fake_disk.h"

#include <bit>
#include <cerrno>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>

#include "disk_words.h"

namespace leveret::queue::store::fake_disk_test {
namespace {

using Operation = FakeDisk::Operation;
using Unsynced = FakeDisk::Unsynced;

class FakeDiskTest : public ::testing::Test {
 protected:
  // A file `name` whose content and name are durable.
  std::unique_ptr<File> durable_file(const std::string& name, const std::string& content) {
    auto file = create(disk_, name);
    EXPECT_FALSE(write(*file, 0, content));
    EXPECT_FALSE(file->sync());
    EXPECT_FALSE(disk_.sync_directory());
    return file;
  }
  void crash(Unsynced unsynced, bool torn = false) { disk_.crash(random_, {unsynced, torn}); }

  FakeDisk disk_;
  Random random_{7};
};

TEST_F(FakeDiskTest, WhatWasNotSyncedIsForgotten) {
  const auto file = durable_file("a", "old content");
  ASSERT_FALSE(write(*file, 0, "new"));
  ASSERT_FALSE(write(*file, 5, "longer than before"));
  crash(Unsynced::kNothing);
  EXPECT_EQ(content(disk_, "a"), "old content");
}

TEST_F(FakeDiskTest, WhatWasSyncedStaysInEveryKindOfCrash) {
  for (const auto unsynced :
       {Unsynced::kRandom, Unsynced::kFirstFew, Unsynced::kNothing, Unsynced::kEverything}) {
    for (int i = 0; i < 20; ++i) {
      FakeDisk disk;
      const auto file = create(disk, "a");
      ASSERT_FALSE(write(*file, 0, std::string(2000, 'x')));
      ASSERT_FALSE(file->truncate(1500));
      ASSERT_FALSE(file->sync());
      ASSERT_FALSE(disk.sync_directory());
      disk.crash(random_, {unsynced, true});
      ASSERT_EQ(content(disk, "a"), std::string(1500, 'x'));
    }
  }
}

TEST_F(FakeDiskTest, EverythingStaysWhenEverythingIsKept) {
  const auto file = durable_file("a", "old");
  ASSERT_FALSE(write(*file, 0, std::string(2000, 'x')));
  ASSERT_FALSE(disk_.rename("a", "b"));
  crash(Unsynced::kEverything, true);
  EXPECT_EQ(*disk_.list(), std::vector<std::string>{"b"});
  EXPECT_EQ(content(disk_, "b"), std::string(2000, 'x'));
}

TEST_F(FakeDiskTest, SectorsAreKeptIndependently) {
  std::set<std::string> outcomes;
  for (int i = 0; i < 400; ++i) {
    FakeDisk disk;
    disk.put("a", std::string(3 * 512, 'o'));
    ASSERT_FALSE(write(*open(disk, "a"), 0, std::string(3 * 512, 'n')));
    disk.crash(random_, {Unsynced::kRandom, false});
    const std::string left = content(disk, "a");
    for (std::size_t sector = 0; sector < 3; ++sector) {
      ASSERT_EQ(left.substr(sector * 512, 512), std::string(512, left[sector * 512]));
    }
    outcomes.insert({left[0], left[512], left[1024]});
  }
  EXPECT_EQ(outcomes.size(), 8u);
}

TEST_F(FakeDiskTest, ATornSectorIsPartlyNew) {
  bool torn = false;
  for (int i = 0; i < 200; ++i) {
    FakeDisk disk;
    disk.put("a", std::string(512, 'o'));
    ASSERT_FALSE(write(*open(disk, "a"), 0, std::string(512, 'n')));
    disk.crash(random_);
    const std::string left = content(disk, "a");
    ASSERT_EQ(left.find_first_not_of("on"), std::string::npos);
    torn |= left.find('o') != std::string::npos && left.find('n') != std::string::npos;
  }
  EXPECT_TRUE(torn);
}

TEST_F(FakeDiskTest, TheWritesOfASectorAreKeptInTheirOrder) {
  std::set<std::string> outcomes;
  for (int i = 0; i < 200; ++i) {
    FakeDisk disk;
    disk.put("a", "...");
    const auto file = open(disk, "a");
    ASSERT_FALSE(write(*file, 0, "1"));
    ASSERT_FALSE(write(*file, 1, "2"));
    ASSERT_FALSE(write(*file, 2, "3"));
    disk.crash(random_, {Unsynced::kRandom, false});
    outcomes.insert(content(disk, "a"));
  }
  EXPECT_EQ(outcomes, (std::set<std::string>{"...", "1..", "12.", "123"}));
}

TEST_F(FakeDiskTest, AFileMayHaveGrownWithoutItsData) {
  std::set<std::string> outcomes;
  for (int i = 0; i < 400; ++i) {
    FakeDisk disk;
    disk.put("a", "");
    ASSERT_FALSE(write(*open(disk, "a"), 0, "data"));
    disk.crash(random_, {Unsynced::kRandom, false});
    outcomes.insert(content(disk, "a"));
  }
  EXPECT_EQ(outcomes, (std::set<std::string>{"", std::string(4, '\0'), "data"}));
}

TEST_F(FakeDiskTest, NothingThatWasCutOffComesBackInWhatIsWrittenLater) {
  for (int i = 0; i < 300; ++i) {
    FakeDisk disk;
    disk.put("a", std::string(1024, 'o'));
    const auto file = open(disk, "a");
    ASSERT_FALSE(file->truncate(0));
    ASSERT_FALSE(write(*file, 0, std::string(1024, 'n')));
    disk.crash(random_, {Unsynced::kRandom, false});
    const std::string left = content(disk, "a");
    const bool old = left.find('o') != std::string::npos;
    ASSERT_FALSE(old && left != std::string(1024, 'o')) << left;
  }
}

TEST_F(FakeDiskTest, WithoutReorderingAPrefixStays) {
  std::set<std::string> outcomes;
  for (int i = 0; i < 300; ++i) {
    FakeDisk disk;
    disk.put("a", std::string(512, '.'));
    disk.put("b", std::string(512, '.'));
    const auto a = open(disk, "a");
    const auto b = open(disk, "b");
    ASSERT_FALSE(write(*a, 0, "1"));
    ASSERT_FALSE(write(*b, 0, "2"));
    ASSERT_FALSE(disk.rename("b", "c"));
    ASSERT_FALSE(write(*a, 0, "4"));
    disk.crash(random_, {Unsynced::kFirstFew, false});
    const bool renamed = disk.list()->back() == "c";
    outcomes.insert(
        {content(disk, "a")[0], content(disk, renamed ? "c" : "b")[0], renamed ? 'c' : 'b'});
  }
  EXPECT_EQ(outcomes, (std::set<std::string>{"..b", "1.b", "12b", "12c", "42c"}));
}

TEST_F(FakeDiskTest, NamesAreForgottenUnlessTheDirectoryIsSynced) {
  durable_file("kept", "k");
  durable_file("renamed", "r");
  const auto created = create(disk_, "created");
  ASSERT_FALSE(write(*created, 0, "x"));
  ASSERT_FALSE(created->sync());
  ASSERT_FALSE(disk_.rename("renamed", "other"));
  ASSERT_FALSE(disk_.remove("kept"));
  crash(Unsynced::kNothing);
  EXPECT_EQ(*disk_.list(), (std::vector<std::string>{"kept", "renamed"}));
  EXPECT_EQ(content(disk_, "kept"), "k");
  EXPECT_EQ(content(disk_, "renamed"), "r");
}

TEST_F(FakeDiskTest, NameChangesAreKeptInTheirOrder) {
  std::set<std::vector<std::string>> outcomes;
  for (int i = 0; i < 200; ++i) {
    FakeDisk disk;
    disk.put("old", "1");
    create(disk, "tmp");
    ASSERT_FALSE(disk.rename("tmp", "new"));
    ASSERT_FALSE(disk.remove("old"));
    disk.crash(random_);
    outcomes.insert(*disk.list());
  }
  EXPECT_EQ(outcomes,
            (std::set<std::vector<std::string>>{{"old"}, {"old", "tmp"}, {"new", "old"}, {"new"}}));
}

TEST_F(FakeDiskTest, ANameMayBeThereWithoutTheContent) {
  const auto file = create(disk_, "a");
  ASSERT_FALSE(write(*file, 0, "content"));
  ASSERT_FALSE(disk_.sync_directory());
  crash(Unsynced::kNothing);
  EXPECT_EQ(content(disk_, "a"), "");
}

TEST_F(FakeDiskTest, OpenFilesAreDeadAfterACrashAndAfterAKill) {
  const auto file = durable_file("a", "old");
  crash(Unsynced::kEverything);
  const auto second = open(disk_, "a");
  disk_.kill();
  for (File* dead : {file.get(), second.get()}) {
    std::string into(1, '?');
    EXPECT_EQ(sentence(write(*dead, 0, "x")), "write a: Input/output error");
    EXPECT_EQ(code(dead->read_at(0, {into.data(), 1})), EIO);
    EXPECT_EQ(code(dead->sync()), EIO);
    EXPECT_EQ(code(dead->allocate(9)), EIO);
    EXPECT_EQ(code(dead->truncate(0)), EIO);
    EXPECT_EQ(code(dead->size()), EIO);
  }
  EXPECT_EQ(content(disk_, "a"), "old");
}

TEST_F(FakeDiskTest, AKilledProcessLeavesAllItWrote) {
  const auto file = create(disk_, "a");
  ASSERT_FALSE(write(*file, 0, "unsynced"));
  disk_.kill();
  EXPECT_EQ(content(disk_, "a"), "unsynced");
  crash(Unsynced::kNothing);
  EXPECT_TRUE(disk_.list()->empty());
}

TEST_F(FakeDiskTest, AnOpenFileMayOutliveItsDisk) {
  std::unique_ptr<File> file;
  {
    FakeDisk disk;
    file = create(disk, "a");
  }
  EXPECT_FALSE(write(*file, 0, "x"));
  EXPECT_EQ(read_all(*file), "x");
}

TEST_F(FakeDiskTest, TheNthOperationOfAKindFailsOnce) {
  const auto file = create(disk_, "a");
  disk_.fail({.operation = Operation::kWrite, .nth = 3, .code = EROFS});
  EXPECT_FALSE(write(*file, 0, "1"));
  EXPECT_FALSE(file->sync());
  EXPECT_FALSE(write(*file, 1, "2"));
  EXPECT_EQ(sentence(write(*file, 2, "3")), "write a: Read-only file system");
  EXPECT_FALSE(write(*file, 2, "4"));
  EXPECT_EQ(read_all(*file), "124");
}

TEST_F(FakeDiskTest, ALastingFaultFailsForEverUntilItIsCleared) {
  const auto file = create(disk_, "a");
  disk_.fail({.operation = Operation::kRead, .code = EIO, .lasting = true});
  std::string into(1, '?');
  for (int i = 0; i < 3; ++i) EXPECT_EQ(code(file->read_at(0, {into.data(), 1})), EIO);
  disk_.clear_faults();
  EXPECT_EQ(code(file->read_at(0, {into.data(), 1})), 0);
}

TEST_F(FakeDiskTest, EveryKindOfOperationCanFail) {
  const auto file = durable_file("a", "x");
  const auto failing = [&](Operation operation, const auto& act) {
    disk_.fail({.operation = operation, .code = EACCES});
    const int first = act();
    EXPECT_EQ(act(), 0);
    return first;
  };
  EXPECT_EQ(failing(Operation::kSync, [&] { return code(file->sync()); }), EACCES);
  EXPECT_EQ(failing(Operation::kAllocate, [&] { return code(file->allocate(9)); }), EACCES);
  EXPECT_EQ(failing(Operation::kTruncate, [&] { return code(file->truncate(9)); }), EACCES);
  EXPECT_EQ(failing(Operation::kSyncDirectory, [&] { return code(disk_.sync_directory()); }),
            EACCES);
  EXPECT_EQ(failing(Operation::kList, [&] { return code(disk_.list()); }), EACCES);
  EXPECT_EQ(
      failing(Operation::kOpen, [&] { return code(disk_.open("b", Disk::OpenMode::kCreate)); }),
      EACCES);
  EXPECT_EQ(failing(Operation::kRename, [&] { return code(disk_.rename("b", "c")); }), EACCES);
  EXPECT_EQ(failing(Operation::kRemove, [&] { return code(disk_.remove("c")); }), EACCES);
  EXPECT_EQ(*disk_.list(), std::vector<std::string>{"a"});
}

TEST_F(FakeDiskTest, AShortWriteLeavesItsFirstBytes) {
  const auto file = create(disk_, "a");
  disk_.fail({.operation = Operation::kWrite, .code = ENOSPC, .short_bytes = 3});
  EXPECT_EQ(code(write(*file, 0, "abcdef")), ENOSPC);
  EXPECT_EQ(read_all(*file), "abc");
}

TEST_F(FakeDiskTest, AFullDiskTakesWhatFitsAndAllocatesNothing) {
  disk_.set_capacity(1000);
  const auto file = create(disk_, "a");
  EXPECT_EQ(sentence(file->allocate(1001)), "allocate a: No space left on device");
  EXPECT_EQ(*file->size(), 0u);
  EXPECT_FALSE(file->allocate(600));
  EXPECT_EQ(disk_.space()->free, 400u);
  EXPECT_FALSE(write(*file, 0, std::string(600, 'x')));
  EXPECT_EQ(code(write(*file, 500, std::string(600, 'y'))), ENOSPC);
  EXPECT_EQ(read_all(*file), std::string(500, 'x') + std::string(500, 'y'));
  EXPECT_EQ(disk_.space()->free, 0u);
}

TEST_F(FakeDiskTest, SpaceComesBackWhenAFileIsNeitherNamedNorOpen) {
  disk_.set_capacity(1000);
  auto file = create(disk_, "a");
  ASSERT_FALSE(write(*file, 0, std::string(800, 'x')));
  ASSERT_FALSE(disk_.remove("a"));
  EXPECT_EQ(disk_.bytes_used(), 800u);
  file.reset();
  EXPECT_EQ(disk_.bytes_used(), 0u);
}

TEST_F(FakeDiskTest, AFailedSyncLosesDataThatASecondOneDoesNotBringBack) {
  const auto file = durable_file("a", std::string(4096, 'o'));
  ASSERT_FALSE(write(*file, 0, std::string(4096, 'n')));
  disk_.fail({.operation = Operation::kSync});
  EXPECT_EQ(sentence(file->sync()), "sync a: Input/output error");
  EXPECT_FALSE(file->sync());
  EXPECT_EQ(read_all(*file), std::string(4096, 'n'));  // still seen
  crash(Unsynced::kEverything);
  EXPECT_NE(content(disk_, "a"), std::string(4096, 'n'));
}

TEST_F(FakeDiskTest, WhatAFailedSyncLostIsGoneWhenTheCacheIs) {
  const auto file = durable_file("a", std::string(4096, 'o'));
  ASSERT_FALSE(write(*file, 0, std::string(4096, 'n')));
  disk_.fail({.operation = Operation::kSync});
  ASSERT_TRUE(file->sync());
  ASSERT_FALSE(write(*file, 10, "later"));
  disk_.drop_caches();
  const std::string left = read_all(*file);
  EXPECT_NE(left.find('o'), std::string::npos);
  EXPECT_EQ(left.substr(10, 5), "later");
}

TEST_F(FakeDiskTest, AMisdirectedWriteDamagesAnotherPlace) {
  const auto file = durable_file("a", "aaaa");
  durable_file("b", "bbbb");
  disk_.misdirect_next_write("b", 2);
  ASSERT_FALSE(write(*file, 0, "XYZ"));
  ASSERT_FALSE(file->sync());
  EXPECT_EQ(read_all(*file), "XYZa");
  EXPECT_EQ(content(disk_, "b"), "bbbb");
  crash(Unsynced::kEverything);
  EXPECT_EQ(content(disk_, "a"), "aaaa");
  EXPECT_EQ(content(disk_, "b"), "bbXY");
}

TEST_F(FakeDiskTest, AFlippedBitIsWhereItSays) {
  std::set<std::string> hit;
  for (int i = 0; i < 50; ++i) {
    FakeDisk disk;
    disk.put("a", "aaaa");
    disk.put("b", "bbbbbbbb");
    disk.put("empty", "");
    const auto place = disk.flip_bit(random_);
    ASSERT_TRUE(place);
    const std::string damaged = content(disk, place->name);
    for (std::size_t at = 0; at < damaged.size(); ++at) {
      const auto changed = static_cast<unsigned char>(damaged[at] ^ place->name[0]);
      ASSERT_EQ(std::popcount(changed), at == place->offset ? 1 : 0);
    }
    hit.insert(place->name);
  }
  EXPECT_EQ(hit.size(), 2u);
  EXPECT_EQ(disk_.flip_bit(random_), std::nullopt);
}

TEST_F(FakeDiskTest, TailsAreZeroedAndCut) {
  disk_.put("a", "abcdef");
  disk_.zero_tail("a", 2);
  EXPECT_EQ(content(disk_, "a"), std::string("abcd\0\0", 6));
  disk_.cut_tail("a", 3);
  EXPECT_EQ(content(disk_, "a"), "abc");
  disk_.cut_tail("a", 100);
  EXPECT_EQ(content(disk_, "a"), "");
  disk_.zero_tail("a", 100);
  crash(Unsynced::kNothing);
  EXPECT_EQ(content(disk_, "a"), "");
}

TEST_F(FakeDiskTest, TellsWhatIsDurable) {
  const auto file = durable_file("a", "old");
  ASSERT_FALSE(write(*file, 0, "new"));
  ASSERT_FALSE(disk_.rename("a", "b"));
  EXPECT_EQ(disk_.durable("a"), "old");
  EXPECT_EQ(disk_.durable("b"), std::nullopt);
}

TEST_F(FakeDiskTest, CountsOperationsAndBytes) {
  const auto file = create(disk_, "a");
  ASSERT_FALSE(write(*file, 0, "12345"));
  ASSERT_FALSE(write(*file, 5, "678"));
  ASSERT_FALSE(file->sync());
  EXPECT_EQ(read_all(*file), "12345678");
  EXPECT_EQ(disk_.count(Operation::kOpen), 1u);
  EXPECT_EQ(disk_.count(Operation::kWrite), 2u);
  EXPECT_EQ(disk_.count(Operation::kSync), 1u);
  EXPECT_EQ(disk_.count(Operation::kRead), 1u);
  EXPECT_EQ(disk_.changes(), 4u);
  EXPECT_EQ(disk_.bytes_written(), 8u);
  EXPECT_EQ(disk_.bytes_read(), 8u);
}

// Every change once, so that a power cut can be put at each of them.
void use(FakeDisk& disk) {
  const auto file = create(disk, "tmp");
  static_cast<void>(write(*file, 0, std::string(2000, 'n')));
  static_cast<void>(file->allocate(3000));
  static_cast<void>(file->truncate(2000));
  static_cast<void>(file->sync());
  static_cast<void>(disk.rename("tmp", "a"));
  static_cast<void>(disk.sync_directory());
  static_cast<void>(disk.remove("old"));
}

TEST_F(FakeDiskTest, PowerCanBeCutAtEveryChange) {
  FakeDisk whole;
  whole.put("a", "o");
  whole.put("old", "");
  use(whole);
  ASSERT_EQ(whole.changes(), 8u);
  for (std::uint64_t change = 1; change <= whole.changes(); ++change) {
    FakeDisk disk;
    disk.put("a", "o");
    disk.put("old", "");
    disk.crash_after(change);
    ASSERT_THROW(use(disk), PowerCut) << change;
    EXPECT_EQ(code(disk.open("a", Disk::OpenMode::kRead)), EIO);
    EXPECT_EQ(code(disk.rename("a", "b")), EIO);
    EXPECT_EQ(code(disk.sync_directory()), EIO);
    EXPECT_EQ(code(disk.list()), EIO);
    disk.crash(random_);
    // Written, synced, renamed: the old content or the new one, whenever the power goes.
    const std::string left = content(disk, "a");
    EXPECT_TRUE(left == "o" || left == std::string(2000, 'n')) << change;
    EXPECT_EQ(code(disk.list()), 0);
  }
}

TEST_F(FakeDiskTest, ACutSyncMayHaveWrittenAPart) {
  std::set<std::string> outcomes;
  for (int i = 0; i < 300; ++i) {
    FakeDisk disk;
    disk.put("a", std::string(1024, 'o'));
    const auto file = open(disk, "a");
    ASSERT_FALSE(write(*file, 0, std::string(1024, 'n')));
    disk.crash_after(1);
    ASSERT_THROW(static_cast<void>(file->sync()), PowerCut);
    disk.crash(random_, {Unsynced::kRandom, false});
    const std::string left = content(disk, "a");
    outcomes.insert({left[0], left[512]});
  }
  EXPECT_EQ(outcomes.size(), 4u);
}

// A file with checks of its own: what a crash leaves is made of bytes that were written there.
RC_GTEST_PROP(FakeDiskCrash, LeavesNothingThatWasNeverThere, (std::uint64_t seed)) {
  Random random(seed);
  FakeDisk disk(seed);
  disk.put("a", std::string(below(random, 2000), 'A'));
  const auto file = open(disk, "a");
  for (char letter = 'B'; letter < 'L'; ++letter) {
    switch (below(random, 5)) {
      case 0:
        RC_ASSERT(!file->truncate(below(random, 2500)));
        break;
      case 1:
        RC_ASSERT(!file->sync());
        break;
      default:
        RC_ASSERT(!write(*file, below(random, 2000), std::string(below(random, 1200), letter)));
    }
  }
  const std::string last = read_all(*file);
  Random same(seed + 1);
  const auto kind = static_cast<Unsynced>(below(random, 4));
  disk.crash(same, {kind, true});
  const std::string left = content(disk, "a");
  RC_ASSERT(left.size() <= 3300u);
  for (const char byte : left) RC_ASSERT(byte == '\0' || (byte >= 'A' && byte < 'L'));
  if (kind == Unsynced::kEverything) RC_ASSERT(left == last);
  RC_ASSERT(disk.durable("a") == left);
}

RC_GTEST_PROP(FakeDiskCrash, IsTheSameForTheSameSeed, (std::uint64_t seed)) {
  const auto run = [&] {
    Random random(seed);
    FakeDisk disk(seed);
    for (int i = 0; i < 20; ++i) {
      const std::string name(1, static_cast<char>('a' + below(random, 3)));
      if (auto opened = disk.open(name, Disk::OpenMode::kReadWrite)) {
        static_cast<void>(write(**opened, below(random, 2000), std::string(900, name[0])));
        if (below(random, 4) == 0) disk.fail({.operation = Operation::kSync});
        static_cast<void>((*opened)->sync());
        static_cast<void>(write(**opened, below(random, 2000), std::string(900, '2')));
      } else {
        create(disk, name);
        if (below(random, 2) == 0) static_cast<void>(disk.sync_directory());
      }
    }
    disk.crash(random);
    std::string all;
    for (const std::string& name : *disk.list()) all += name + content(disk, name);
    return all;
  };
  RC_ASSERT(run() == run());
}

}  // namespace
}  // namespace leveret::queue::store::fake_disk_test
