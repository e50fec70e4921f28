#include "server/ha/replication/entry_log.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <optional>
#include <rapidcheck/gtest.h>
#include <vector>

#include "rig.h"
#include "server/ha/replication/mirrored_file.h"

namespace leveret::replication::entry_log_test {
namespace {

using queue::store::below, queue::store::FakeDisk, queue::store::Random;
using Naive = std::vector<std::pair<std::uint64_t, std::string>>;  // term and payload, from index 1

Naive read_all(const EntryLog& log, Disk& disk) {
  Naive all;
  for (std::uint64_t index = 1; index <= log.last().index; ++index) {
    const Entry entry = load_entries(disk, log.run(index - 1, index)).front();
    all.emplace_back(entry.log_id.term, *entry.payload);
  }
  return all;
}

bool begins_with(const Naive& all, const Naive& part) {
  return part.size() <= all.size() && std::equal(part.begin(), part.end(), all.begin());
}

void append(EntryLog& log, std::uint64_t term, std::uint64_t index, const std::string& payload) {
  log.append({{term, index}, Entry::Type::kBatch, make_payload(payload)}, index / 2);
}

RC_GTEST_PROP(EntryLog, HasAfterAPowerCutAllThatWasDurableAndNothingThatWasNeverALog,
              (std::uint64_t seed)) {
  Random random(seed);
  FakeDisk disk(seed);
  Naive durable;
  std::vector<Naive> histories{{}};
  for (std::uint64_t start = 0, term = 1; start < 6; ++start) {
    Rig rig(disk, random);
    EntryLog log(rig.env, {});
    Naive now = read_all(log, disk);
    RC_ASSERT(begins_with(now, durable));
    RC_ASSERT(std::any_of(histories.begin(), histories.end(),
                          [&](const Naive& it) { return begins_with(it, now); }));
    RC_ASSERT(!log.lost());
    RC_ASSERT(log.stored_commit() == now.size() / 2);
    disk.crash_after(1 + below(random, 80));
    try {
      for (int i = 0; i < 30; ++i) {
        if (below(random, 8) == 0) {
          ++term;
          now.resize(below(random, now.size() + 1));
          durable.resize(std::min(durable.size(), now.size()));
        }
        now.emplace_back(term, std::string(below(random, 300), static_cast<char>('a' + i)));
        append(log, term, now.size(), now.back().second);
        histories.push_back(now);
        if (below(random, 3) != 0) continue;
        log.flush([&] { durable = now; });
        if (below(random, 3) == 0) log.sync_durable_mark();
        rig.settle();
        RC_ASSERT(read_all(log, disk) == now);
      }
    } catch (const queue::store::PowerCut&) {
    }
    disk.crash(random);
  }
}

RC_GTEST_PROP(EntryLog, KnowsOfEveryEntryThatAFlippedBitHasTakenEvenAfterAPowerCut,
              (std::uint64_t seed)) {
  Random random(seed);
  FakeDisk disk(seed);
  {
    Rig rig(disk, random);
    EntryLog log(rig.env, {});
    for (std::uint64_t index = 1; index <= 30; ++index) {
      append(log, 1, index, std::string(200, 'x'));
      log.flush([] {});
      rig.settle();
      if (index != 20) continue;
      log.sync_durable_mark();
      rig.settle();
      disk.flip_bit(random, LogFile{log.at(1 + below(random, 15)).file, {}}.name());
    }
  }
  for (int start = 0; start < 2; ++start) {
    disk.crash(random);
    Rig rig(disk, random);
    const EntryLog log(rig.env, {});
    RC_ASSERT(log.lost().value_or(log.last()).index == 30U);
  }
}

// Writes 30 entries into files of three, and retires the files up to entry `retired`.
void write_thirty_entries(FakeDisk& disk, Random& random, std::uint64_t retired) {
  Rig rig(disk, random);
  EntryLog log(rig.env, {});
  for (std::uint64_t index = 1; index <= 30; ++index) append(log, 1, index, std::string(240, 'x'));
  log.flush([] {});
  rig.settle();
  log.compact(retired);
  rig.settle();
}

TEST(EntryLog, KeepsEntriesForALaggingNodeAcrossARestart) {
  Random random(1);
  FakeDisk disk;
  write_thirty_entries(disk, random, /*retired=*/21);
  for (int start = 0; start < 2; ++start) {
    Rig rig(disk, random);
    const EntryLog log(rig.env, {1, 29});
    ASSERT_EQ(log.base().index, 21U);
    EXPECT_EQ(log.bytes_after(21), 9 * 240U);
    EXPECT_EQ(load_entries(disk, log.run(21, 30)).size(), 9U);
  }
}

TEST(EntryLog, ReadsALimitedAmountBeforeTheCheckpointAndStopsAtDamage) {
  Random random(1);
  FakeDisk disk;
  write_thirty_entries(disk, random, /*retired=*/0);
  const RecoveredLog intact = read_log(disk, {1, 29}, 12 * logged_bytes(240));
  ASSERT_EQ(intact.base.index, 15U);
  must(open_if_exists(disk, intact.files[1].name())->truncate(500));
  const RecoveredLog damaged = read_log(disk, {1, 29});
  EXPECT_EQ(damaged.base.index, 21U);
  EXPECT_EQ(damaged.last().index, 30U);
}

TEST(MirroredFile, SurvivesDamageToOneCopyAndThrowsWhenBothAreDamaged) {
  Random random(1);
  FakeDisk disk;
  EXPECT_EQ(read_mirrored(disk, "vote"), std::nullopt);
  write_mirrored(disk, "vote", "for b");
  for (const char* copy : {"vote.a", "vote.b"}) {
    disk.flip_bit(random, copy);
    EXPECT_EQ(read_mirrored(disk, "vote"), "for b");
  }
  for (const char* copy : {"vote.a", "vote.b"}) disk.flip_bit(random, copy);
  EXPECT_THROW(read_mirrored(disk, "vote"), ReplicaError);
}

}  // namespace
}  // namespace leveret::replication::entry_log_test
