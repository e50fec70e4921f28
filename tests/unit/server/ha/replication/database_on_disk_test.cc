#include "server/ha/replication/database_on_disk.h"

#include <gtest/gtest.h>

#include "queue/store/disk/posix_disk.h"
#include "rig.h"
#include "server/ha/replication/applier.h"
#include "server/ha/replication/tapped_disk.h"
#include "tests/unit/config/metadata/metadata_test_database.h"

namespace leveret::replication::database_on_disk_test {
namespace {

TEST(TheDefinitions, ChangeOnlyThroughTheDiskAlsoWhenADamagedCopyIsRestored) {
  const config::TestDirectory directory;
  const auto local = must(queue::store::open_posix_disk(directory.path()));
  Backlog backlog(1, Sizes(), [] { return 2; });
  TappedDisk tapped(*local, backlog);
  DatabaseOnDisk files(tapped);
  queue::store::FakeDisk copy;
  Applier applier(copy, backlog.position());
  config::MetadataOptions options;
  options.directory = directory.path();
  options.files = &files;
  for (std::size_t start = 0; start < 3; ++start) {
    config::MetadataDatabase database(options);
    EXPECT_EQ(database.take_stored().vhosts.size(), start);
    EXPECT_EQ(database.notices().empty(), start == 0);
    config::VhostDefinition vhost;
    vhost.name = std::to_string(start);
    database.commit({config::put_vhost(vhost, config::Origin::kClient)});
    for (const Entry& entry : backlog.answer({"copy", 1, applier.position().log_id}).entries)
      applier.apply(entry);
    EXPECT_EQ(files_of(copy), files_of(*local));
    must(write_bytes(*must(local->open(config::kPrimaryFile, Disk::OpenMode::kReadWrite)), 0,
                     "no database"));
    must(local->remove(std::string(config::kPrimaryFile) + "-wal"));
  }
}

}  // namespace
}  // namespace leveret::replication::database_on_disk_test
