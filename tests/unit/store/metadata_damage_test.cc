#include <gtest/gtest.h>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "config/metadata/metadata_database.h"
#include "config/metadata/metadata_recovery.h"
#include "config/metadata/metadata_salvage.h"
#include "tests/unit/config/metadata/metadata_test_database.h"

namespace leveret::config::metadata_damage_test {
namespace {

constexpr int kQueues = 120;

// Some pages of rows, one of them over several pages.
void fill(const TestDirectory& directory) {
  MetadataDatabase store(options_for(directory));
  std::vector<Change> changes{put_vhost({"/", "", {}, {}}, Origin::kConfiguration)};
  for (int i = 0; i < kQueues; ++i) {
    QueueDefinition queue = queue_named("queue-" + std::to_string(i));
    if (i == 7) queue.arguments = std::string(20'000, 'a');
    changes.push_back(put_queue(queue, i + 1, Origin::kClient));
    changes.push_back(put_binding(binding_to(queue.name, "key.#"), Origin::kClient));
  }
  store.commit(changes);
}

struct Files {
  std::string primary, mirror;
};

Files files_of(const TestDirectory& directory) {
  return {directory.read(kPrimaryFile), directory.read(kMirrorFile)};
}

void put_files(const TestDirectory& directory, const Files& files) {
  directory.clear();
  directory.write(kPrimaryFile, files.primary);
  directory.write(kMirrorFile, files.mirror);
}

std::size_t rows_of(const AllStored& all) {
  return all.vhosts.size() + all.queues.size() + all.bindings.size();
}

constexpr std::size_t kRows = 1 + 2 * kQueues;

bool mentions(const std::vector<std::string>& notices, const std::string& text) {
  for (const std::string& notice : notices) {
    if (notice.find(text) != std::string::npos) return true;
  }
  return false;
}

TEST(MetadataDamage, NothingIsReportedOfSoundFiles) {
  const TestDirectory directory;
  fill(directory);
  std::vector<std::string> notices;
  EXPECT_EQ(rows_of(reopened(directory, &notices)), kRows);
  EXPECT_TRUE(notices.empty());
  for (const std::string& name : directory.names()) {
    EXPECT_EQ(name.find("damaged"), std::string::npos) << name;
  }
}

TEST(MetadataDamage, AFlippedBitAnywhereInOneFileLosesNothing) {
  const TestDirectory directory;
  fill(directory);
  const Files sound = files_of(directory);
  std::mt19937 random(4711);
  // Header and schema bit by bit where it matters most, samples beyond.
  std::vector<std::size_t> places;
  for (std::size_t at = 0; at < 108; ++at) places.push_back(at);
  for (int i = 0; i < 150; ++i) places.push_back(random() % sound.primary.size());
  for (const std::size_t at : places) {
    for (const bool in_primary : {true, false}) {
      Files files = sound;
      std::string& bytes = in_primary ? files.primary : files.mirror;
      bytes[at] = static_cast<char>(bytes[at] ^ (1 << (random() % 8)));
      put_files(directory, files);
      ASSERT_EQ(rows_of(reopened(directory)), kRows) << "byte " << at << " " << in_primary;
    }
  }
}

TEST(MetadataDamage, WhateverIsInTheHeaderTheStoreCanBeWrittenTo) {
  const TestDirectory directory;
  fill(directory);
  const Files sound = files_of(directory);
  for (std::size_t at = 0; at < 100; ++at) {
    for (const int byte : {0x00, 0x01, 0x03, 0x75, 0xff}) {
      Files files = sound;
      files.primary[at] = static_cast<char>(byte);
      put_files(directory, files);
      {
        MetadataDatabase store(options_for(directory));
        store.commit({put_queue(queue_named("new"), store.take_store_id(), Origin::kClient)});
      }
      ASSERT_EQ(rows_of(reopened(directory)), kRows + 1) << at << " " << byte;
    }
  }
}

TEST(MetadataDamage, AFlippedBitInAValueIsFoundAndTheFileSetAside) {
  const TestDirectory directory;
  fill(directory);
  Files files = files_of(directory);
  const std::size_t at = files.primary.find("queue-77");
  ASSERT_NE(at, std::string::npos);
  files.primary[at + 6] = '8';
  put_files(directory, files);
  std::vector<std::string> notices;
  const AllStored all = reopened(directory, &notices);
  EXPECT_EQ(rows_of(all), kRows);
  ASSERT_EQ(notices.size(), 1u);
  EXPECT_TRUE(mentions(notices, directory.file(kPrimaryFile) + ": damaged"));
  EXPECT_TRUE(mentions(
      notices,
      "renamed to definitions.db.damaged-1, restored from definitions.mirror.db without loss"));
  EXPECT_EQ(directory.read("definitions.db.damaged-1"), files.primary);
}

TEST(MetadataDamage, ZeroedAndCutTailsOfOneFileLoseNothing) {
  const TestDirectory directory;
  fill(directory);
  const Files sound = files_of(directory);
  const std::size_t size = sound.primary.size();
  for (const std::size_t keep : {std::size_t{0}, std::size_t{1}, std::size_t{99}, std::size_t{4096},
                                 std::size_t{8192}, size / 2, size - 4096, size - 1}) {
    for (const bool in_primary : {true, false}) {
      for (const bool zeroes : {true, false}) {
        Files files = sound;
        std::string& bytes = in_primary ? files.primary : files.mirror;
        bytes.resize(keep);
        if (zeroes) bytes.resize(size, '\0');
        put_files(directory, files);
        ASSERT_EQ(rows_of(reopened(directory)), kRows) << keep << " " << in_primary << zeroes;
      }
    }
  }
}

TEST(MetadataDamage, AMissingFileIsWrittenAnew) {
  const TestDirectory directory;
  fill(directory);
  for (const char* name : {kPrimaryFile, kMirrorFile}) {
    std::filesystem::remove(directory.file(name));
    std::vector<std::string> notices;
    EXPECT_EQ(rows_of(reopened(directory, &notices)), kRows);
    EXPECT_TRUE(mentions(notices, std::string(name) + ": missing, recreated"));
  }
}

TEST(MetadataDamage, OfTwoDamagedFilesEveryGoodRowIsKept) {
  const TestDirectory directory;
  fill(directory);
  const Files sound = files_of(directory);
  std::mt19937 random(815);
  for (int round = 0; round < 60; ++round) {
    Files files = sound;
    // One page each: at most the rows on pages that are bad in both files are lost.
    const std::size_t pages = sound.primary.size() / 4096;
    const std::size_t first = random() % pages, second = random() % pages;
    for (std::size_t i = 0; i < 4096; ++i) {
      files.primary[first * 4096 + i] = static_cast<char>(random());
      files.mirror[second * 4096 + i] = static_cast<char>(random());
    }
    put_files(directory, files);
    std::vector<std::string> notices;
    const AllStored all = reopened(directory, &notices);
    if (first != second) {
      // The row that is on many pages can be hit in both.
      ASSERT_GE(rows_of(all), kRows - 1) << first << " " << second;
    } else {
      ASSERT_GE(rows_of(all), kRows / 2) << first;
    }
  }
}

TEST(MetadataDamage, BitsFlippedInBothFilesCostAtMostTheirRows) {
  const TestDirectory directory;
  fill(directory);
  const Files sound = files_of(directory);
  std::mt19937 random(42);
  for (int round = 0; round < 100; ++round) {
    Files files = sound;
    const std::size_t at = random() % sound.primary.size();
    files.primary[at] = static_cast<char>(files.primary[at] ^ 1);
    files.mirror[at] = static_cast<char>(files.mirror[at] ^ 1);
    put_files(directory, files);
    // A bit in the head of a page can cost the page.
    const std::size_t rows = rows_of(reopened(directory));
    ASSERT_GE(rows, at % 4096 < 400 ? kRows / 2 : kRows - 1) << at;
  }
}

TEST(MetadataDamage, ALossIsReportedWithItsNumber) {
  const TestDirectory directory;
  fill(directory);
  Files files = files_of(directory);
  for (std::string* bytes : {&files.primary, &files.mirror}) {
    const std::size_t at = bytes->find("queue-77");
    ASSERT_NE(at, std::string::npos);
    (*bytes)[at + 6] = '8';
  }
  put_files(directory, files);
  std::vector<std::string> notices;
  EXPECT_EQ(rows_of(reopened(directory, &notices)), kRows - 1);
  EXPECT_TRUE(mentions(notices, "no valid copy of the definitions is left in " + directory.path() +
                                    "; 240 rows were salvaged and 1 of 241 are lost: "));
  EXPECT_TRUE(mentions(notices, "renamed to definitions.db.damaged-1"));
  EXPECT_TRUE(mentions(notices, "renamed to definitions.mirror.db.damaged-1"));
  EXPECT_EQ(directory.read("definitions.mirror.db.damaged-1"), files.mirror);
}

TEST(MetadataDamage, GarbageForBothFilesStartsEmpty) {
  const TestDirectory directory;
  put_files(directory, {std::string(10'000, 'g'), ""});
  std::vector<std::string> notices;
  EXPECT_EQ(rows_of(reopened(directory, &notices)), 0u);
  EXPECT_TRUE(mentions(notices, "an unknown number are lost"));
}

TEST(MetadataDamage, TheNewerOfTwoSoundFilesWins) {
  const TestDirectory directory;
  fill(directory);
  const Files old = files_of(directory);
  {
    MetadataDatabase store(options_for(directory));
    store.commit({put_queue(queue_named("new"), 1000, Origin::kClient)});
  }
  const Files fresh = files_of(directory);
  // The usual case after a crash: the mirror has not followed yet.
  put_files(directory, {fresh.primary, old.mirror});
  std::vector<std::string> notices;
  EXPECT_EQ(rows_of(reopened(directory, &notices)), kRows + 1);
  EXPECT_TRUE(notices.empty());
  // A disk that lost writes.
  put_files(directory, {old.primary, fresh.mirror});
  EXPECT_EQ(rows_of(reopened(directory, &notices)), kRows + 1);
  EXPECT_TRUE(mentions(notices, "definitions.db: older than definitions.mirror.db"));
}

TEST(MetadataDamage, APageOfAnEarlierStateIsFound) {
  const TestDirectory directory;
  fill(directory);
  const std::string before = directory.read(kPrimaryFile);
  {
    MetadataDatabase store(options_for(directory));
    QueueDefinition queue = queue_named("queue-77");
    queue.auto_delete = true;
    store.commit({put_queue(queue, 78, Origin::kClient)});
  }
  Files files = files_of(directory);
  ASSERT_EQ(before.size(), files.primary.size());
  // A page with valid rows that are out of date.
  std::size_t page = 0, at = 0;
  do {
    at = before.find("queue-77", at + 1);
    ASSERT_NE(at, std::string::npos);
    page = at / 4096 * 4096;
  } while (before.compare(page, 4096, files.primary, page, 4096) == 0);
  files.primary.replace(page, 4096, before, page, 4096);
  put_files(directory, files);
  std::vector<std::string> notices;
  const AllStored all = reopened(directory, &notices);
  EXPECT_TRUE(mentions(notices, "rows are missing or old"));
  for (const StoredQueue& queue : all.queues) {
    EXPECT_EQ(queue.definition.auto_delete, queue.definition.name == "queue-77");
  }
}

TEST(MetadataDamage, DamageInTheLogOfACrashedBrokerLosesNothing) {
  const TestDirectory directory, crashed;
  std::set<std::string> names;
  {
    MetadataDatabase store(options_for(directory));
    for (int i = 1; i <= 30; ++i) {
      store.commit({put_queue(queue_named("q" + std::to_string(i)), i, Origin::kClient)});
    }
    for (const std::string& name : directory.names()) {
      crashed.write(name, directory.read(name));
      names.insert(name);
    }
  }
  const std::string log = crashed.read("definitions.db-wal");
  ASSERT_GT(log.size(), 4096u);
  std::mt19937 random(7);
  for (int round = 0; round < 60; ++round) {
    for (const std::string& name : directory.names()) std::filesystem::remove(directory.file(name));
    for (const std::string& name : names) directory.write(name, crashed.read(name));
    std::string bytes = log;
    const std::size_t at = random() % bytes.size();
    bytes[at] = static_cast<char>(bytes[at] ^ (1 << (random() % 8)));
    directory.write("definitions.db-wal", bytes);
    ASSERT_EQ(reopened(directory).queues.size(), 30u) << at;
  }
}

TEST(MetadataDamage, DamageInBothLogsCostsTheRowsThatItHitAndIsReported) {
  const TestDirectory directory, crashed;
  {
    MetadataDatabase store(options_for(directory));
    for (int i = 1; i <= 30; ++i) {
      store.commit({put_queue(queue_named("queue-" + std::to_string(i)), i, Origin::kClient)});
    }
    for (const std::string& name : directory.names()) {
      std::string bytes = directory.read(name);
      for (std::size_t at = 0; (at = bytes.find("queue-15", at)) != std::string::npos;) {
        bytes[at] = 'x';
      }
      crashed.write(name, bytes);
    }
  }
  std::vector<std::string> notices;
  EXPECT_EQ(reopened(crashed, &notices).queues.size(), 29u);
  EXPECT_TRUE(mentions(notices, "29 rows were salvaged and 1 of 30 are lost"));
  EXPECT_TRUE(mentions(notices, "definitions.db: damaged (transactions are missing from its log)"));
}

TEST(MetadataDamage, ATornLastTransactionIsNoDamage) {
  const TestDirectory directory, crashed;
  {
    MetadataDatabase store(options_for(directory));
    for (int i = 1; i <= 5; ++i) {
      store.commit({put_queue(queue_named("queue-" + std::to_string(i)), i, Origin::kClient)});
    }
    // The mirror has not begun with the last one, of which a block did not reach the disk.
    for (const std::string& name : directory.names()) crashed.write(name, directory.read(name));
    store.commit({put_queue(queue_named("queue-6"), 6, Origin::kClient)});
    std::string log = directory.read("definitions.db-wal");
    const std::size_t at = log.find("queue-6");
    ASSERT_NE(at, std::string::npos);
    log[at] = '\0';
    crashed.write("definitions.db-wal", log);
  }
  std::vector<std::string> notices;
  EXPECT_EQ(reopened(crashed, &notices).queues.size(), 5u);
  EXPECT_TRUE(notices.empty());
}

TEST(MetadataDamage, SalvageReadsRowsThatAreOnlyInTheLog) {
  const TestDirectory directory;
  MetadataDatabase store(options_for(directory));
  for (int i = 1; i <= 30; ++i) {
    store.commit({put_queue(queue_named("q" + std::to_string(i)), i, Origin::kClient)});
  }
  const Salvaged found = salvage_file(directory.file(kPrimaryFile));
  ASSERT_TRUE(found.contents.contains("queues"));
  EXPECT_EQ(found.contents.at("queues").size(), 30u);
  EXPECT_EQ(found.meta.rows, 30);
}

TEST(MetadataDamage, SalvageDoesNotBringBackWhatWasRemoved) {
  const TestDirectory directory;
  fill(directory);
  {
    MetadataDatabase store(options_for(directory));
    std::vector<Change> changes;
    for (int i = 0; i < kQueues; ++i) {
      if (i % 10 == 0) continue;
      changes.push_back(removal(put_queue(queue_named("queue-" + std::to_string(i)), 0, {})));
    }
    store.commit(changes);
  }
  for (const char* name : {kPrimaryFile, kMirrorFile}) {
    const Salvaged found = salvage_file(directory.file(name));
    EXPECT_EQ(found.contents.at("queues").size(), kQueues / 10u) << name;
  }
}

TEST(MetadataDamage, AnInterruptedRepairIsTakenUpAgain) {
  const TestDirectory directory;
  fill(directory);
  const Files sound = files_of(directory);
  // Both damaged, salvaged, and stopped before either copy was written.
  directory.clear();
  directory.write(kSalvagedFile, sound.primary);
  directory.write(kPrimaryFile, "garbage");
  EXPECT_EQ(rows_of(reopened(directory)), kRows);
  EXPECT_FALSE(std::filesystem::exists(directory.file(kSalvagedFile)));
}

}  // namespace
}  // namespace leveret::config::metadata_damage_test
