#include "server/ha/replication/manifest.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "server/ha/replication/applier.h"
#include "server/ha/replication/checkpoint_file.h"
#include "tests/unit/server/ha/replication/rig.h"

namespace leveret::replication::manifest_test {
namespace {

using queue::store::FakeDisk;
using Depth = Manifest::Depth;

// An entry with one operation on one of three files, which need not exist.
Entry draw_entry(std::uint64_t index) {
  using enum Operation::Type;
  const auto name = *rc::gen::element<std::string>("definitions.db", "definitions.db-wal",
                                                   "definitions.mirror.db");
  const auto type =
      *rc::gen::element(kCreate, kWrite, kWrite, kWrite, kAllocate, kTruncate, kRemove);
  const std::string bytes(type == kWrite ? *rc::gen::inRange(1U, 6000U) : 0,
                          static_cast<char>('a' + index % 26));
  std::string batch;
  add_operation({type, name, *rc::gen::inRange(0U, 9000U), bytes}, &batch);
  return {{1, index}, Entry::Type::kBatch, make_payload(std::move(batch))};
}

struct Directory {
  Directory() {
    applier.adopt_files();
    for (auto count = *rc::gen::inRange(0, 40); count > 0; --count)
      applier.apply(draw_entry(++index));
  }

  FakeDisk disk;
  Applier applier{disk, {}};
  std::uint64_t index = 0;
};

RC_GTEST_PROP(Manifest, MatchesTheFilesThatTheLogHasMadeAlsoAfterBeingStored, ()) {
  Directory directory;
  const auto manifest = Manifest::parse(directory.applier.manifest()->bytes());
  RC_ASSERT(manifest->compare(directory.disk, Depth::kAll).empty());
  RC_ASSERT(manifest->names() == list_replicated(directory.disk));
}

RC_GTEST_PROP(Manifest, AllowsAnyPrefixOfLaterEntries, ()) {
  Directory directory;
  Manifest manifest = *directory.applier.manifest();
  const int applied = *rc::gen::inRange(0, 10);
  for (int i = 0; i < 10; ++i) {
    const Entry entry = draw_entry(++directory.index);
    manifest.allow(parse_batch(*entry.payload)->front());
    if (i < applied) directory.applier.apply(entry);
  }
  RC_ASSERT(manifest.compare(directory.disk, Depth::kAll).empty());
}

RC_GTEST_PROP(Manifest, NoticesAFileThatLacksItsLastWrite, ()) {
  Directory directory;
  const Files before = files_of(directory.disk);
  const Entry entry = draw_entry(++directory.index);
  directory.applier.apply(entry);
  const Operation operation = parse_batch(*entry.payload)->front();
  const std::string name(operation.name);
  if (operation.type != Operation::Type::kWrite || !before.contains(name)) return;
  const std::string after = files_of(directory.disk).at(name);
  std::string stale = before.at(name);
  stale.resize(after.size());
  directory.disk.put(name, stale);
  const auto found = directory.applier.manifest()->compare(directory.disk, Depth::kRecent);
  const std::size_t last = operation.number + operation.bytes.size() - 1;
  RC_ASSERT(found.size() == 1 || stale[last] == after[last]);
}

TEST(Manifest, SetsExtraFilesAsideOnlyIfNothingElseDiffers) {
  FakeDisk disk;
  disk.put("definitions.db", "pages");
  const Manifest manifest = Manifest::adopt(disk, 1);
  disk.put("definitions.db-shm", "");
  disk.put("notes.txt", "");
  disk.put("definitions.db", "pa");
  EXPECT_EQ(check_and_set_aside(disk, manifest),
            "definitions.db has 2 bytes instead of 5 (other files that differ: 1)");
  disk.put("definitions.db", "pages");
  EXPECT_EQ(check_and_set_aside(disk, manifest), "");
  EXPECT_EQ(must(disk.list()),
            (std::vector<std::string>{"definitions.db", "extra.definitions.db-shm", "notes.txt"}));
}

TEST(Manifest, IsAbsentFromTheCheckpointOfAnEarlierRelease) {
  const auto stored = decode<StoredCheckpoint>(encode(Checkpoint{7, {1, 2}}));
  EXPECT_EQ(stored.value().position.cluster_id, 7U);
  EXPECT_FALSE(Manifest::parse(stored->manifest));
  EXPECT_EQ(decode<Checkpoint>(encode(StoredCheckpoint{{7, {1, 2}}, "x", "y"})).value().cluster_id,
            7U);
}

}  // namespace
}  // namespace leveret::replication::manifest_test
