#include "server/ha/replication/operation.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "rig.h"
#include "server/ha/replication/applier.h"
#include "server/ha/replication/snapshot_source.h"

namespace leveret::replication::operation_test {
namespace {

using enum Operation::Type;

RC_GTEST_PROP(PeerMessage, IsDecodedUnchangedAndNeedsAllRequiredFields,
              (std::uint64_t number, const std::vector<std::string>& names)) {
  const std::string bytes = encode(Listing{number, ~number, {1, {2, 3}, 4}, names});
  // A later release may add fields.
  const Listing back = decode<Listing>(bytes + "more").value();
  RC_ASSERT(back.serial == number && back.incarnation == ~number && back.names == names);
  // An earlier release does not send the manifest, which is the last byte here.
  const std::size_t required = bytes.size() - 1;
  RC_ASSERT(decode<Listing>(bytes.substr(0, required)).has_value());
  RC_ASSERT(!decode<Listing>(bytes.substr(0, *rc::gen::inRange<std::size_t>(0, required))));
  RC_ASSERT(!decode<Block>(bytes));
}

TEST(AnotherNode, CanNeitherChangeNorReadAFileThatIsNotReplicated) {
  queue::store::FakeDisk disk;
  SnapshotSource source(disk, 1, {[] { return Checkpoint(); }, nullptr});
  for (const char* name : {"../journal-1", "journal-1/../x", "leveret.yaml", "replica.ballot.a",
                           "FORMAT", "stream-notes.txt", "definitions.json", ""}) {
    for (const Operation& operation :
         {Operation{kRemove, name}, Operation{kRename, "journal-1", 0, name}}) {
      std::string batch;
      add_operation(operation, &batch);
      EXPECT_FALSE(parse_batch(batch)) << name;
    }
    EXPECT_FALSE(source.answer(encode(BlockRequest{1, 1, name, 0, 100, ""}))) << name;
  }
}

TEST(ABatchInPieces, IsAppliedCompletelyOrNotAtAllIfItsLeaderDies) {
  std::string batch;
  add_operation({kCreate, "journal-1"}, &batch);
  add_operation({kWrite, "journal-1", 0, "0123456789"}, &batch);
  std::vector<Entry> pieces = cut_into_entries(batch, 16);
  queue::store::FakeDisk disk;
  Applier applier(disk, {});
  std::uint64_t index = 0;
  const auto apply = [&](std::uint64_t term, Entry entry) {
    entry.log_id = {term, ++index};
    applier.apply(entry);
  };
  apply(1, pieces[0]);
  apply(1, pieces[1]);
  EXPECT_EQ(applier.position().log_id.index, 0U);
  apply(2, {{}, Entry::Type::kBatch, make_payload("")});
  EXPECT_EQ(files_of(disk), Files());
  for (const Entry& piece : pieces) apply(2, piece);
  EXPECT_EQ(files_of(disk), (Files{{"journal-1", "0123456789"}}));
}

}  // namespace
}  // namespace leveret::replication::operation_test
