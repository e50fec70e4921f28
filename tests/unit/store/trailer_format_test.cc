#include <algorithm>
#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "protocol/amqp10/stored_form.h"
#include "queue/store/checks/file_check.h"
#include "queue/store/checks/repair.h"
#include "sample_store.h"
#include "store_rig.h"

namespace leveret::queue::store::trailer_format_test {
namespace {

struct TrailerFormat : testing::Test {
  void restart() {
    rig.reset();
    disk.kill();
    rig = std::make_unique<StoreRig>(disk);
    rig->queue(1);
  }
  // What an older release finds in the file headers.
  std::uint32_t version_in(FileKind kind) {
    std::uint32_t newest = 0;
    FileCheck check;
    check.on_damage = [](const Damage& damage) { ADD_FAILURE() << damage.what; };
    check.on_record = [&](const RecordReader::Record& record) {
      std::uint32_t version = 0;
      if (record.type == RecordType::kFileHeader) check_file_header(record.payload, kind, &version);
      newest = std::max(newest, version);
    };
    for (const std::string& text : store_files(disk)) {
      if (const auto name = FileName::parse(text); name && name->kind == kind)
        check_file(disk, *name, check);
    }
    return newest;
  }

  FakeDisk disk;
  std::unique_ptr<StoreRig> rig = std::make_unique<StoreRig>(disk);
};

TEST_F(TrailerFormat, IsReportedToTheDiskAlsoAfterARestart) {
  EXPECT_EQ(disk.noted_format(), kFirstFormat);
  ASSERT_TRUE(rig->store().allow_trailers());
  EXPECT_EQ(disk.noted_format(), kTrailerFormat);
  rig->queue(1).publish("later");
  rig->settle_down();
  disk.note_format(0);
  restart();
  EXPECT_EQ(disk.noted_format(), kTrailerFormat);
}

TEST_F(TrailerFormat, WaitsForTheOtherMachinesAndThenStays) {
  disk.set_format_limit(kCompactFormat);
  EXPECT_FALSE(rig->store().allow_trailers());
  rig->queue(1).publish("earlier");
  rig->settle_down();
  EXPECT_EQ(version_in(FileKind::kJournal), kFirstFormat);

  disk.set_format_limit(kTrailerFormat);
  EXPECT_TRUE(rig->store().allow_trailers());
  EXPECT_EQ(version_in(FileKind::kJournal), kTrailerFormat);
  // A new leader has not heard from all nodes.
  disk.set_format_limit(kFirstFormat);
  for (int round = 0; round < 3; ++round) {
    restart();
    EXPECT_TRUE(rig->store().allow_trailers());
    rig->save_state();
    EXPECT_EQ(version_in(FileKind::kState), kTrailerFormat);
    EXPECT_TRUE(verified(disk).sound());
  }
  EXPECT_EQ(verified(disk).messages(), 1U);
}

TEST_F(TrailerFormat, SurvivesARepair) {
  ASSERT_TRUE(rig->store().allow_trailers());
  rig->settle_down();
  rig.reset();
  FakeDisk damaged;
  ASSERT_FALSE(repair(
      disk, damaged, verified(disk), [] { return std::uint64_t{99}; }, nullptr));
  EXPECT_EQ(version_in(FileKind::kJournal), kTrailerFormat);
  EXPECT_EQ(version_in(FileKind::kState), kTrailerFormat);
}

TEST_F(TrailerFormat, IsRestoredFromAMessageWhoseNoteWasLost) {
  std::string trailer;
  protocol::amqp10::Trailer().encode(&trailer);
  Effects effects;
  rig->queue(1).core().publish(
      Message::create({"", "", std::string_view("\0\0", 2), 0, true}, "body", trailer), 0,
      &effects);
  rig->queue(1).execute(effects);
  rig->settle_down();
  restart();
  rig->save_state();
  EXPECT_EQ(version_in(FileKind::kState), kTrailerFormat);
}

}  // namespace
}  // namespace leveret::queue::store::trailer_format_test
