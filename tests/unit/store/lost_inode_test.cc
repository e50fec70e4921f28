#include <algorithm>
#include <cerrno>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "recovery_fixture.h"
#include "store_rig.h"

namespace leveret::queue::store::lost_inode_test {
namespace {

// One of its files cannot be opened: its inode is damaged.
class DiskWithABadFile final : public Disk {
 public:
  DiskWithABadFile(Disk& disk, std::string name, int code = EIO)
      : disk_(disk), name_(std::move(name)), code_(code) {}
  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override {
    if (name == name_) return disk_error("open", name, code_);
    return disk_.open(name, mode);
  }
  DiskFailure rename(const std::string& from, const std::string& to) override {
    return disk_.rename(from, to);
  }
  DiskFailure remove(const std::string& name) override {
    if (name == name_) return disk_error("remove", name, EIO);
    return disk_.remove(name);
  }
  DiskFailure sync_directory() override { return disk_.sync_directory(); }
  DiskResult<std::vector<std::string>> list() override { return disk_.list(); }
  DiskResult<Space> space() override { return disk_.space(); }
  bool copies_on_write() override { return false; }

 private:
  Disk& disk_;
  const std::string name_;
  const int code_;
};

class LostInode : public RecoveryTest {};

// The first message waits for the queue's mark.
std::string get(StoreRig& rig, StoreId queue) {
  std::string body = rig.queue(queue).get();
  if (!body.empty()) return body;
  rig.settle_down();
  return rig.queue(queue).get();
}

TEST_F(LostInode, OneCopyOfTheStateIsEnoughIfTheOtherCannotBeOpened) {
  save(1, 1, {});
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 1)});
  put(1, records);
  for (std::uint32_t number = 1; number <= 2; ++number) {
    std::string name;
    for (const std::string& each : *disk_.list()) {
      const auto file = FileName::parse(each);
      const bool state = file && file->kind == FileKind::kState && file->number == number;
      if (state && file->copy + 1u == number) name = each;
    }
    DiskWithABadFile bad(disk_, name);
    Segments segments(bad, [this] { return ++salt_; });
    const auto found = recover(bad, segments, {});
    ASSERT_FALSE(found.has_error()) << found.error().what;
    EXPECT_FALSE(found->refusal);
    EXPECT_EQ(found->messages, 1u);
    EXPECT_TRUE(found->state_incomplete);
    SavedState next;
    next.number = number + 1;
    next.journal_first = 1;
    EXPECT_FALSE(save_state(bad, next, {}, [this] { return ++salt_; }));
  }
}

TEST_F(LostInode, SegmentsStayIfNeitherStateNorJournalCanBeRead) {
  page(1, {1, 2});
  Records records(FileKind::kJournal);
  records.publish("a", {to(1, 3)});
  put(1, records);
  DiskWithABadFile bad(disk_, journal_name(1).text());
  Segments segments(bad, [this] { return ++salt_; });
  const auto names = *disk_.list();
  EXPECT_TRUE(recover(bad, segments, {})->refusal);
  EXPECT_EQ(*disk_.list(), names);
}

TEST_F(LostInode, OldStateThatNobodyCanOpenDoesNotStandInForADamagedOne) {
  save(1, 1, {});
  const std::string old = disk_.list()->front();
  QueueState queue;
  queue.queue = 1;
  queue.last_seq = 7;
  save(2, 1, queue);
  std::vector<std::string> copies;
  for (const std::string& name : *disk_.list()) {
    if (FileName::parse(name)->kind == FileKind::kState) copies.push_back(name);
  }
  ASSERT_EQ(copies.size(), 2u);
  for (const std::string& name : copies) {
    std::string bytes = content(disk_, name);
    bytes.resize(bytes.size() - 1);  // the end
    disk_.put(name, bytes);
  }
  disk_.put(old, "");
  DiskWithABadFile bad(disk_, old);
  std::vector<FileName> files;
  for (const std::string& name : *disk_.list()) files.push_back(*FileName::parse(name));
  const LoadedState loaded = load_state(bad, files, [](const Damage&) {});
  EXPECT_EQ(loaded.state.number, 2u);
  EXPECT_TRUE(loaded.damaged);
  ASSERT_EQ(loaded.state.queues.size(), 1u);
  EXPECT_EQ(loaded.state.queues[0].last_seq, 7u);
}

TEST_F(LostInode, JournalFileThatComesBackSettlesNothingThatIsNewer) {
  {
    StoreRig rig(disk_);
    rig.queue(1).publish("needs the first file");
    rig.settle_down();
  }
  const std::vector<std::string> before = *disk_.list();
  {
    StoreRig rig(disk_);
    rig.queue(2).publish("old");
    rig.settle_down();
    EXPECT_EQ(get(rig, 2), "old");
    rig.queue(2).ack(rig.queue(2).last_got());
    rig.settle_down();
  }
  std::string of_second;
  for (const std::string& name : *disk_.list()) {
    if (std::find(before.begin(), before.end(), name) == before.end()) of_second = name;
  }
  {
    DiskWithABadFile unreadable(disk_, of_second);
    EXPECT_THROW(StoreRig{unreadable}, StoreError);
    DiskWithABadFile missing(disk_, of_second, ENOENT);
    StoreRig rig(missing);
    rig.queue(1);
    rig.queue(2).publish("new");
    rig.settle_down();
    rig.queue(2).page_out();
    rig.settle_down();
    rig.save_state();
  }
  StoreRig rig(disk_);
  EXPECT_EQ(get(rig, 1), "needs the first file");
  // It has the seq of the old one, so it may have been delivered.
  EXPECT_EQ(get(rig, 2), "new*");
}

}  // namespace
}  // namespace leveret::queue::store::lost_inode_test
