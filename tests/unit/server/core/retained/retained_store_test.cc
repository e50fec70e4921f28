#include <filesystem>
#include <gtest/gtest.h>

#include "queue/store/disk/posix_disk.h"
#include "retained_rig.h"
#include "server/ha/replication/applier.h"
#include "server/ha/replication/database_on_disk.h"
#include "server/ha/replication/tapped_disk.h"
#include "server/tools/store_check/retained_check.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::server::retained::retained_store_test {
namespace {

using Lines = std::vector<std::string>;

std::uintmax_t directory_bytes(const StoreRig& rig) {
  std::uintmax_t bytes = 0;
  for (const auto& entry : std::filesystem::directory_iterator(rig.directory.path()))
    bytes += entry.file_size();
  return bytes;
}

void fill(const StoreRig& rig, const std::string& prefix, int count, std::size_t body_size = 1) {
  for (int i = 0; i < count; ++i)
    rig.store->put("a", prefix + std::to_string(i), message_of(std::string(body_size, 'x')), 0, {});
  rig.flush();
}

// Each flush lets the store's thread do one step of its background work.
void run_until(const StoreRig& rig, const std::function<bool()>& condition) {
  for (int step = 0; step < 1000 && !condition(); ++step) rig.flush();
  EXPECT_TRUE(condition());
}

TEST(RetainedStore, CreatesNoFileUntilAMessageIsRetained) {
  StoreRig rig;
  rig.store->set_vhosts({"b"});
  rig.flush();
  EXPECT_TRUE(rig.store->is_empty("b"));
  rig.store->stop();
  EXPECT_TRUE(std::filesystem::is_empty(rig.directory.path()));
}

TEST(RetainedStore, CountsMessagesAndBytesAndForgetsExpiredOnes) {
  StoreRig rig;
  rig.put("a", "t", "12345");
  rig.put("a", "t", "123");
  rig.put("b", "u", "1", 2000);
  rig.restart();
  EXPECT_EQ(rig.store->usage(), (RetainedUsage{{"a", {1, 6}}, {"b", {1, 4}}}));
  rig.clock.now += 2000;
  run_until(rig, [&] { return rig.store->is_empty("b"); });
  EXPECT_EQ(rig.store->usage(), (RetainedUsage{{"a", {1, 6}}}));
}

TEST(RetainedStore, AllowsReplacingAndDeletingAboveALoweredLimit) {
  const StoreRig rig;
  fill(rig, "t", 3, 10);
  rig.store->set_limits({1, 1});
  EXPECT_EQ(rig.put("a", "t0", "short"), RetainResult::kStored);
  EXPECT_EQ(rig.put("a", "t0", "longer again"), RetainResult::kLimit);
  EXPECT_EQ(rig.put("a", "t1", ""), RetainResult::kStored);
  EXPECT_EQ(rig.contents("a", "#"), (Lines{"t0=short", "t2=xxxxxxxxxx"}));
  EXPECT_EQ(rig.store->refusals(), 1U);
}

TEST(RetainedStore, SkipsForeignRangesAndLimitsTheWorkOfABatch) {
  const StoreRig rig;
  fill(rig, "a-", 2500);
  rig.put("a", "a", "1");
  rig.put("a", "a/b", "2");
  const RetainedBatch by_prefix = rig.batch({"a", "a/#", ""});
  EXPECT_EQ(by_prefix.messages.size(), 2U);
  EXPECT_FALSE(by_prefix.next);
  const RetainedBatch by_suffix = rig.batch({"a", "+/b", ""});
  EXPECT_TRUE(by_suffix.messages.empty());
  EXPECT_TRUE(by_suffix.next);
  EXPECT_EQ(rig.contents("a", "+/b"), Lines{"a/b=2"});
}

TEST(RetainedStore, DoesNotGrowWithUpdatesExceptDuringABackup) {
  const StoreRig rig;
  const auto update = [&] {
    for (int i = 0; i < 50; ++i) rig.put("a", "t", std::string(400'000, static_cast<char>(i)));
    rig.flush();
  };
  update();
  EXPECT_LT(directory_bytes(rig), 6U << 20);
  const auto backup = rig.store->defer_checkpoints();
  rig.flush();
  const std::string before = rig.directory.read(kFileName);
  update();
  EXPECT_TRUE(rig.directory.read(kFileName) == before);
}

TEST(RetainedStore, RemovesAVhostThatWasDeletedBeforeACrashAndReturnsItsSpace) {
  StoreRig rig;
  fill(rig, "t", 600, 30'000);
  rig.vhosts = {"b"};
  rig.restart();
  rig.store->set_vhosts({"a", "b"});
  EXPECT_EQ(rig.contents("a", "#"), Lines{});
  for (int step = 0; step < 20; ++step) {
    rig.clock.now += 1000;
    rig.flush();
  }
  rig.store->stop();
  EXPECT_LT(directory_bytes(rig), 9U << 20);
  EXPECT_TRUE(check_retained(rig.directory.path()).damages.empty());
}

TEST(RetainedStore, IsCongestedWhileTheDiskLagsBehind) {
  const StoreRig rig;
  std::promise<void> stalled, resume;
  rig.store->put("a", "t", message_of("x"), 1, [&](RetainResult) {
    stalled.set_value();
    resume.get_future().wait();
  });
  stalled.get_future().wait();
  EXPECT_FALSE(rig.store->is_congested());
  for (int i = 0; i < 9; ++i)
    rig.store->put("a", "t", message_of(std::string(1 << 20, 'x')), 0, {});
  EXPECT_TRUE(rig.store->is_congested());
  resume.set_value();
  rig.flush();
  EXPECT_FALSE(rig.store->is_congested());
}

TEST(RetainedStore, KeepsWhatWasConfirmedThroughAFullDiskAndAPowerCut) {
  queue::store::FakeDisk disk;
  replication::DatabaseOnDisk files(disk);
  StoreRig rig;
  // The store looks for its file by path, while the contents are on the fake disk.
  rig.directory.write(kFileName, "");
  rig.restart(files);
  EXPECT_EQ(rig.put("a", "t", "old"), RetainResult::kStored);
  EXPECT_EQ(rig.put("b", "t", "old"), RetainResult::kStored);
  disk.fail(
      {.operation = queue::store::FakeDisk::Operation::kWrite, .code = ENOSPC, .lasting = true});
  EXPECT_EQ(rig.put("a", "t", "new"), RetainResult::kDiskFull);
  rig.store->set_vhosts({"a"});
  rig.store->set_vhosts({"a", "b"});
  EXPECT_EQ(rig.contents("a", "#"), Lines{"t=old"});
  EXPECT_EQ(rig.contents("b", "#"), Lines{});
  disk.clear_faults();
  EXPECT_EQ(rig.put("b", "u", "new"), RetainResult::kStored);
  queue::store::Random random(1);
  disk.crash(random, {.unsynced = queue::store::FakeDisk::Unsynced::kNothing});
  rig.restart(files);
  EXPECT_EQ(rig.contents("a", "#"), Lines{"t=old"});
  EXPECT_EQ(rig.contents("b", "#"), Lines{"u=new"});
  rig.store.reset();
}

TEST(RetainedStore, ReachesAReplicaThroughTheLog) {
  using namespace replication;
  StoreRig rig;
  const auto local = must(queue::store::open_posix_disk(rig.directory.path()));
  Backlog backlog(1, Sizes(), [] { return 2; });
  TappedDisk tapped(*local, backlog);
  DatabaseOnDisk files(tapped);
  StoreRig replica;
  const auto copy = must(queue::store::open_posix_disk(replica.directory.path()));
  Applier applier(*copy, backlog.position());
  rig.restart(files);
  rig.put("a", "t", "1");
  for (const Entry& entry : backlog.answer({"copy", 1, applier.position().log_id}).entries)
    applier.apply(entry);
  rig.store.reset();
  replica.restart();
  EXPECT_EQ(replica.contents("a", "#"), Lines{"t=1"});
}

TEST(RetainedCheck, FindsDamageAndTheRepairKeepsTheOtherMessages) {
  StoreRig rig;
  fill(rig, "before/", 100, 200);
  rig.put("a", "lost", "in a destroyed page");
  fill(rig, "between/", 100, 200);
  rig.put("a", "changed", "with a flipped bit");
  rig.store->stop();
  EXPECT_EQ(check_retained(rig.directory.path()).usage["a"].messages, 202U);
  EXPECT_TRUE(check_retained(rig.directory.path()).damages.empty());

  std::string bytes = rig.directory.read(kFileName);
  bytes[bytes.find("flipped")] ^= 1;
  bytes.replace(bytes.find("destroyed") / 4096 * 4096, 4096, 4096, '\0');
  rig.directory.write(kFileName, bytes);
  rig.restart();
  EXPECT_EQ(rig.contents("a", "changed"), Lines{});
  EXPECT_TRUE(rig.batch({"a", "lost", ""}).failed);
  rig.store->stop();
  EXPECT_FALSE(check_retained(rig.directory.path()).damages.empty());

  repair_retained(rig.directory.path());
  EXPECT_TRUE(check_retained(rig.directory.path()).damages.empty());
  rig.restart();
  EXPECT_GE(rig.contents("a", "#").size(), 180U);
  EXPECT_EQ(rig.contents("a", "between/99").size(), 1U);
}

TEST(RetainedCheck, RefusesTheFormatOfALaterRelease) {
  StoreRig rig;
  rig.put("a", "t", "1");
  rig.store->stop();
  config::sqlite::Database(rig.directory.file(kFileName)).execute("PRAGMA user_version = 2");
  EXPECT_NE(check_retained(rig.directory.path()).refusal, "");
  EXPECT_THROW(rig.restart(), NewerFormat);
}

}  // namespace
}  // namespace leveret::server::retained::retained_store_test
