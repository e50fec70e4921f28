#include "queue/store/checks/repair.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <iterator>

#include "queue/store/disk/file_name.h"
#include "tests/unit/store/sample_store.h"

namespace leveret::queue::store::repair_test {
namespace {

class RepairStore : public testing::Test {
 protected:
  void SetUp() override {
    make_sample_store(disk);
    before = names_in(disk);
  }

  // Empty: done.
  DiskFailure repaired(FakeDisk& store) {
    const Verification found = verified(store);
    if (found.sound()) return std::nullopt;
    return repair(
        store, damaged, found, [this] { return ++salt; }, nullptr);
  }
  std::vector<std::string> files_of(FileKind kind) {
    std::vector<std::string> names;
    for (const std::string& name : store_files(disk)) {
      const auto parsed = FileName::parse(name);
      if (parsed && parsed->kind == kind) names.push_back(name);
    }
    return names;
  }
  std::size_t count(const Names& names) const {
    std::size_t total = 0;
    for (const auto& [id, list] : names) total += list.size();
    return total;
  }
  static Names joined(const Names& a, const Names& b) {
    Names all;
    for (const auto& [id, list] : a) {
      std::set_union(list.begin(), list.end(), b.at(id).begin(), b.at(id).end(),
                     std::back_inserter(all[id]));
    }
    return all;
  }
  // All that a broker finds in `some`, it finds in `all`.
  static void expect_part(const Names& some, const Names& all) {
    for (const auto& [id, list] : some) {
      EXPECT_TRUE(std::includes(all.at(id).begin(), all.at(id).end(), list.begin(), list.end()))
          << id;
    }
  }

  // After a repair of a copy.
  Names mended_names() {
    FakeDisk copy;
    copy_files(disk, copy);
    EXPECT_FALSE(repaired(copy));
    return names_in(copy);
  }

  FakeDisk disk;
  FakeDisk damaged;
  Names before;
  std::uint64_t salt = 1000;
};

TEST_F(RepairStore, EveryKindOfDamageIsMendedAndWhatCanBeReadStays) {
  for (const std::string& name : store_files(disk)) {
    const bool state = FileName::parse(name)->kind == FileKind::kState;
    for (std::uint64_t at = 5; at < file_size(disk, name); at += 1009) {
      FakeDisk store;
      copy_files(disk, store);
      flip(store, name, at);
      const Names readable = names_in(store);
      const Verification found = verified(store);
      if (found.sound()) {
        ASSERT_FALSE(found.harmless.empty()) << name << " " << at;
        continue;
      }
      ASSERT_FALSE(repaired(store)) << name << " " << at;
      const Verification after = verified(store);
      EXPECT_TRUE(after.sound()) << name << " " << at << " " << after.damages.front().what;
      // What one place has lost another may still have; what is settled stays away.
      EXPECT_GE(after.messages(), found.messages()) << name << " " << at;
      const Names mended = names_in(store);
      expect_part(readable, mended);
      expect_part(mended, joined(readable, before));
      if (state) {
        EXPECT_EQ(readable, before) << name << " " << at;
      }
      // One record, which settles or is one message, or is none.
      EXPECT_LE(count(before), count(mended) + 2) << name << " " << at;
    }
  }
}

TEST_F(RepairStore, AStartRecoversWhatARepairWould) {
  const auto compare = [this](const std::function<void(FakeDisk&)>& damage) {
    FakeDisk repaired_first;
    FakeDisk started_first;
    for (FakeDisk* store : {&repaired_first, &started_first}) {
      copy_files(disk, *store);
      damage(*store);
    }
    if (verified(repaired_first).sound()) return;
    ASSERT_FALSE(repaired(repaired_first));
    start_with_spare_copies(started_first);
    EXPECT_EQ(names_in(started_first), names_in(repaired_first));
  };
  for (const std::string& name : store_files(disk)) {
    for (std::uint64_t at = 105; at < file_size(disk, name); at += 3001) {
      SCOPED_TRACE(name + " " + std::to_string(at));
      compare([&](FakeDisk& store) { flip(store, name, at); });
    }
  }
  compare([&](FakeDisk& store) {
    for (const std::string& name : files_of(FileKind::kState)) store.remove(name);
  });
}

TEST_F(RepairStore, DamagedStretchesAreKept) {
  const std::string name = files_of(FileKind::kJournal).front();
  flip(disk, name, 100);
  const std::string content = *disk.durable(name);
  const Damage damage = verified(disk).damages.front();
  ASSERT_FALSE(repaired(disk));
  EXPECT_EQ(damaged.durable(name + "-" + std::to_string(damage.offset) + ".bin"),
            content.substr(damage.offset, damage.bytes));
  EXPECT_EQ(disk.durable(set_aside_name(name)), content);
  EXPECT_FALSE(disk.durable(name));
}

TEST_F(RepairStore, OrderAndCountsOutliveIt) {
  const auto in_order = [](FakeDisk& store) {
    FakeDisk copy;
    copy_files(store, copy);
    SmallBroker broker(copy);
    std::vector<std::string> names = broker.drain(kPlain);
    for (std::string& name : names) name = name.substr(0, name.find(' '));
    return names;
  };
  const auto order = in_order(disk);
  // One copy of the state, so that no message goes.
  flip(disk, files_of(FileKind::kState).front(), 100);
  ASSERT_FALSE(repaired(disk));
  EXPECT_EQ(in_order(disk), order);
}

TEST_F(RepairStore, DamageEverywhereIsMendedAtOnce) {
  for (const std::string& name : store_files(disk)) {
    for (std::uint64_t at = 200; at < file_size(disk, name); at += 3001) flip(disk, name, at);
  }
  const Names readable = names_in(disk);
  ASSERT_FALSE(repaired(disk));
  EXPECT_TRUE(verified(disk).sound());
  expect_part(readable, names_in(disk));
}

TEST_F(RepairStore, LostMarksMakeMessagesRedelivered) {
  flip(disk, files_of(FileKind::kJournal).front(), 100);
  ASSERT_FALSE(repaired(disk));
  SmallBroker broker(disk);
  for (const std::string& name : broker.drain(kShared)) {
    EXPECT_NE(name.find(" again"), std::string::npos) << name;
  }
}

TEST_F(RepairStore, WithoutAnyStatePagesAreFoundInTheirSegments) {
  for (const std::string& name : files_of(FileKind::kState)) ASSERT_FALSE(disk.remove(name));
  const Verification found = verified(disk);
  ASSERT_TRUE(found.pages_unknown);
  ASSERT_FALSE(repaired(disk));
  const Verification after = verified(disk);
  EXPECT_TRUE(after.sound());
  EXPECT_GT(after.messages(), found.messages());
  expect_part(before, names_in(disk));
}

TEST_F(RepairStore, MessageThatAPageHasLostIsTakenFromTheJournalIfThatHasIt) {
  FakeDisk fresh;
  fresh.set_format_limit(kTrailerFormat);  // Pages are then always copies.
  {
    SmallBroker broker(fresh, {64 * 1024, 512 * 1024, {2 * 1024, 1024}});
    broker.declare(kPlain);
    broker.save_state();
    for (int i = 0; i < 60; ++i) broker.publish("m" + std::to_string(i), {kPlain});
    broker.page_out(kPlain);
    broker.save_state();
    fresh.kill();
  }
  const Names all = names_in(fresh);
  ASSERT_EQ(count(all), 60u);
  std::size_t flips = 0;
  for (const std::string& name : store_files(fresh)) {
    if (FileName::parse(name)->kind != FileKind::kSegment) continue;
    for (std::uint64_t at = 100; at < file_size(fresh, name); at += 97, ++flips) {
      FakeDisk store;
      copy_files(fresh, store);
      flip(store, name, at);
      ASSERT_FALSE(repaired(store));
      EXPECT_EQ(names_in(store), all);
    }
  }
  EXPECT_GT(flips, 5u);
}

TEST_F(RepairStore, MessageThatTheJournalHasLostIsTakenFromAPageIfThatHasIt) {
  FakeDisk fresh;
  fresh.set_format_limit(kTrailerFormat);  // Pages are then always copies.
  {
    SmallBroker broker(fresh, {64 * 1024, 512 * 1024, {2 * 1024, 1024}});
    broker.declare(kPlain);
    broker.save_state();
    for (int i = 0; i < 60; ++i) broker.publish("m" + std::to_string(i), {kPlain});
    for (int i = 0; i < 3; ++i) broker.get(kPlain);
    broker.ack(kPlain);
    broker.page_out(kPlain);
    fresh.kill();
  }
  const Names all = names_in(fresh);
  ASSERT_EQ(count(all), 57u);
  std::size_t rescued = 0;
  for (const std::string& name : store_files(fresh)) {
    if (FileName::parse(name)->kind != FileKind::kJournal) continue;
    for (std::uint64_t at = 300; at < 10'000; at += 97) {
      FakeDisk store;
      copy_files(fresh, store);
      flip(store, name, at);
      const Names readable = names_in(store);
      ASSERT_FALSE(repaired(store));
      const Names mended = names_in(store);
      EXPECT_TRUE(verified(store).sound());
      expect_part(readable, mended);
      expect_part(mended, joined(readable, all));
      rescued += count(mended) - count(readable);
    }
  }
  EXPECT_GT(rescued, 30u);
}

TEST_F(RepairStore, DamagedStateIsKeptWhole) {
  const std::string name = files_of(FileKind::kState).front();
  flip(disk, name, 100);
  const std::string content = *disk.durable(name);
  ASSERT_FALSE(repaired(disk));
  EXPECT_FALSE(disk.durable(name));
  EXPECT_EQ(damaged.durable(set_aside_name(name)), content);
}

TEST_F(RepairStore, BothCopiesOfTheStateDamagedAtTheSamePlace) {
  for (const std::string& name : files_of(FileKind::kState)) flip(disk, name, 100);
  ASSERT_FALSE(repaired(disk));
  EXPECT_TRUE(verified(disk).sound());
  expect_part(before, names_in(disk));
}

TEST_F(RepairStore, BrokerGoesOnWithARepairedStore) {
  flip(disk, files_of(FileKind::kJournal).front(), 100);
  flip(disk, files_of(FileKind::kSegment).front(), 500);
  ASSERT_FALSE(repaired(disk));
  Names names = names_in(disk);
  for (int start = 0; start < 3; ++start) {
    SmallBroker broker(disk);
    EXPECT_TRUE(broker.damages().empty()) << start;
    broker.declare(kPlain);
    broker.publish("new" + std::to_string(start), {kPlain});
    names[kPlain].push_back("new" + std::to_string(start));
    broker.save_state();
    disk.kill();
  }
  std::sort(names[kPlain].begin(), names[kPlain].end());
  EXPECT_EQ(names_in(disk), names);
  EXPECT_TRUE(verified(disk).sound());
}

// Power is cut at every operation of a repair; another one then loses nothing.
TEST_F(RepairStore, InterruptedRepairLosesNothing) {
  flip(disk, files_of(FileKind::kJournal).front(), 100);
  flip(disk, files_of(FileKind::kSegment).front(), 500);
  flip(disk, files_of(FileKind::kState).front(), 60);
  const Names readable = names_in(disk);
  const Names mended = mended_names();
  bool finished = false;
  for (std::uint64_t at = 1; !finished; ++at) {
    for (const auto unsynced : {FakeDisk::Unsynced::kRandom, FakeDisk::Unsynced::kNothing,
                                FakeDisk::Unsynced::kEverything}) {
      FakeDisk store(at);
      copy_files(disk, store);
      store.crash_after(at);
      finished = true;
      try {
        ASSERT_FALSE(repaired(store));
      } catch (const PowerCut&) {
        finished = false;
      }
      if (finished) break;
      Random random(at);
      store.crash(random, {unsynced, true});
      expect_part(readable, names_in(store));
      ASSERT_FALSE(repaired(store));
      ASSERT_TRUE(verified(store).sound()) << at;
      ASSERT_EQ(names_in(store), mended) << at;
    }
  }
}

TEST_F(RepairStore, FailedOperationLeavesTheStoreReadable) {
  flip(disk, files_of(FileKind::kJournal).front(), 100);
  flip(disk, files_of(FileKind::kSegment).front(), 500);
  const Names readable = names_in(disk);
  const Names mended = mended_names();
  using Operation = FakeDisk::Operation;
  for (const auto operation : {Operation::kWrite, Operation::kSync, Operation::kSyncDirectory,
                               Operation::kRename, Operation::kRemove}) {
    for (std::uint64_t nth = 1; nth < 6; ++nth) {
      FakeDisk store;
      copy_files(disk, store);
      store.fail({operation, nth, 28});
      static_cast<void>(repaired(store));
      store.clear_faults();
      store.kill();
      expect_part(readable, names_in(store));
      ASSERT_FALSE(repaired(store));
      ASSERT_TRUE(verified(store).sound());
      ASSERT_EQ(names_in(store), mended) << static_cast<int>(operation) << " " << nth;
    }
  }
}

}  // namespace
}  // namespace leveret::queue::store::repair_test
