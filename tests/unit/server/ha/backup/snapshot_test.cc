#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "server/ha/backup/snapshot_disk.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::backup::snapshot_test {
namespace {

using Contents = std::map<std::string, std::string>;
using replication::must;

Contents contents_of(Disk& disk) {
  Contents all;
  for (const std::string& name : must(disk.list()))
    all[name] = must(replication::read_entire_file(disk, name));
  return all;
}

// Few names, so that they are often reused.
void change_at_random(Disk& disk, std::mt19937& random) {
  const auto any_name = [&] { return "stream-" + std::to_string(random() % 5); };
  const auto any_size = [&] { return random() % (3 * Snapshot::kBlockBytes); };
  const std::string name = any_name();
  const auto file = replication::open_or_create(disk, name);
  switch (random() % 8) {
    case 0:
      return must(disk.remove(name));
    case 1:
      if (const std::string to = any_name(); to != name) must(disk.rename(name, to));
      return;
    case 2:
      return must(file->truncate(any_size()));
    case 3:
      return must(file->allocate(any_size()));
    default:
      const std::string bytes(any_size() / 2, static_cast<char>(random() % 4));
      return must(replication::write_bytes(*file, any_size(), bytes));
  }
}

Contents read_snapshot(Snapshot& snapshot, const std::function<void()>& between_reads) {
  Contents all;
  for (between_reads(); const auto file = snapshot.next_file(); between_reads()) {
    std::string& bytes = all[file->name];
    for (; bytes.size() < file->size; between_reads()) bytes += snapshot.read(1);
  }
  return all;
}

TEST(ASnapshot, KeepsTheFilesOfItsMomentWhateverChangesLater) {
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    SnapshotDisk disk(std::make_unique<queue::store::FakeDisk>());
    const auto change_some = [&] {
      for (auto count = random() % 6; count > 0; --count) change_at_random(disk, random);
    };
    for (int i = 0; i < 10; ++i) change_at_random(disk, random);
    const Contents at_first = contents_of(disk);
    const auto first = disk.take_snapshot();
    change_some();
    const Contents at_second = contents_of(disk);
    const auto second = disk.take_snapshot();
    ASSERT_TRUE(read_snapshot(*second, change_some) == at_second) << "seed " << seed;
    ASSERT_TRUE(read_snapshot(*first, change_some) == at_first) << "seed " << seed;
  }
}

TEST(ASnapshot, FailsWhenItWouldExceedALimit) {
  queue::store::FakeDisk disk;
  const std::string name = "definitions.db";
  must(
      replication::write_bytes(*replication::recreate_file(disk, name), 0, std::string(2000, 'x')));
  const Snapshot::Source source{
      [&] { return disk.list(); },
      [&](const std::string& wanted) -> DiskResult<std::shared_ptr<File>> {
        return std::shared_ptr<File>(must(disk.open(wanted, Disk::OpenMode::kRead)));
      }};
  Snapshot little_memory(source, {.saved_bytes = 1000, .open_files = 10});
  little_memory.before(FileChange::write(name, 0, 1));
  EXPECT_THROW(little_memory.next_file(), BackupError);
  Snapshot no_descriptors(source, {.saved_bytes = 10000, .open_files = 0});
  no_descriptors.before(FileChange::removal(name));
  EXPECT_THROW(no_descriptors.next_file(), BackupError);
}

}  // namespace
}  // namespace leveret::backup::snapshot_test
