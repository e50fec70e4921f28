#include "queue/store/pages/page_compaction.h"

#include <cerrno>
#include <gtest/gtest.h>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "disk_words.h"
#include "queue/store/checks/repair.h"
#include "sample_store.h"
#include "store_rig.h"
#include "store_words.h"

// How much disk the pages take: compaction, and images that several queues share.
namespace leveret::queue::store::page_compaction_test {
namespace {

// The same messages in the pages of each queue. Each queue has written its own segment file.
struct PagedFanOut {
  using Seqs = std::set<std::uint64_t>;
  static constexpr std::uint64_t kMessages = 24;

  explicit PagedFanOut(std::vector<StoreId> queues, std::uint32_t format_limit = kFormatVersion,
                       std::size_t size = kSharedBodyBytes, std::size_t key_size = 1)
      : ids(std::move(queues)), body_size(size) {
    disk.set_format_limit(format_limit);
    start();
    const std::string key(key_size, 'k');
    for (std::uint64_t seq = 1; seq <= kMessages; ++seq) {
      const MessageRef shared =
          Message::create({"x", key, std::string_view("\0\0", 2), 0, true}, body_of(seq));
      for (const StoreId id : ids)
        tell(id, [&](MessageQueue& core, Effects* effects) { core.publish(shared, 0, effects); });
      alive.insert(seq);
    }
    for (const StoreId id : ids) {
      tell(id, [](MessageQueue& core, Effects* effects) {
        core.storage().page_out(UINT32_MAX, {16 * 1024, 0}, effects);
      });
      rig->settle_down();
    }
    rig->save_state();
    // The next state retires the journal file, which has spare copies.
    start();
    rig->save_state();
  }

  std::string body_of(std::uint64_t seq) const {
    std::string body(body_size, static_cast<char>('a' + seq));
    return body;
  }
  template <typename Command>
  void tell(StoreId id, Command command) {
    Effects effects;
    command(rig->queue(id).core(), &effects);
    rig->queue(id).execute(effects);
  }
  void start() {
    rig.reset();
    disk.kill();
    RecoveryOptions recovery;
    recovery.use_spare_copies = true;
    rig = std::make_unique<StoreRig>(disk, 0, sim::SimClock(), recovery, /*compacts=*/true);
    for (const StoreId id : ids) rig->queue(id);
  }
  // Removes all but two messages, which stay on the disk only.
  void thin_out() {
    for (std::uint64_t seq = 1; seq <= kMessages; ++seq) {
      if (seq % 12 == 5) continue;
      const Entry shown{.seq = MessageSeq(seq), .message = message(body_of(seq))};
      for (const StoreId id : ids)
        tell(id, [&](MessageQueue& core, Effects* effects) {
          EXPECT_TRUE(core.remove(shown, effects));
        });
      alive.erase(seq);
    }
    rig->settle_down();
  }
  // The first state starts the compaction, and the second one frees the files.
  void compact() const {
    rig->save_state();
    rig->save_state();
  }
  Seqs drain(StoreId id) const {
    Seqs seqs;
    for (StoreRig::Queue& queue = rig->queue(id); queue.core().counts().ready > 0;
         rig->settle_down()) {
      const std::string body = queue.get();
      if (body.empty()) continue;
      EXPECT_TRUE(body.starts_with(body_of(queue.last_got())));
      EXPECT_TRUE(seqs.insert(queue.last_got()).second);
      queue.ack(queue.last_got());
    }
    return seqs;
  }
  void expect_complete() const {
    for (const StoreId id : ids) EXPECT_EQ(drain(id), alive) << "queue " << id;
  }
  std::vector<FileName> files(FileKind kind) {
    std::vector<FileName> found;
    for (const std::string& text : store_files(disk)) {
      if (const auto name = FileName::parse(text); name && name->kind == kind)
        found.push_back(*name);
    }
    return found;
  }
  // The size of the segment files, in bodies.
  std::uint64_t bodies_on_disk() {
    std::uint64_t bytes = 0;
    for (const FileName& name : files(FileKind::kSegment)) bytes += file_size(disk, name.text());
    return bytes / body_size;
  }
  std::uint32_t saved_format() {
    return load_state(disk, files(FileKind::kState), [](const Damage&) {}).state.format;
  }
  void repair_and_start() {
    rig.reset();
    FakeDisk damaged;
    const Verification found = verified(disk);
    EXPECT_FALSE(found.sound());
    EXPECT_FALSE(repair(
        disk, damaged, found, [] { return std::uint64_t{99}; }, nullptr));
    EXPECT_TRUE(verified(disk).sound());
    start();
  }
  PageCompaction& compaction() const { return rig->loop().compaction(); }

  const std::vector<StoreId> ids;
  const std::size_t body_size;
  FakeDisk disk;
  std::unique_ptr<StoreRig> rig;
  Seqs alive;
};

TEST(SharedImages, AreStoredOnceAndOutlastTheQueueThatWroteThem) {
  PagedFanOut store({1, 2, 3});
  EXPECT_LE(store.bodies_on_disk(), PagedFanOut::kMessages + 2);
  EXPECT_EQ(store.saved_format(), kCompactFormat);
  EXPECT_EQ(verified(store.disk).bytes(), 3 * PagedFanOut::kMessages * store.body_size);
  for (const StoreId id : store.ids) {
    EXPECT_EQ(store.drain(id), store.alive);
    store.compact();
    EXPECT_TRUE(verified(store.disk).sound());
    store.start();
  }
  EXPECT_TRUE(store.files(FileKind::kSegment).empty());
  EXPECT_EQ(store.saved_format(), kFirstFormat);
}

TEST(SharedImages, AreNotWrittenWhileAnotherMachineCannotReadThem) {
  PagedFanOut store({1, 2}, kFirstFormat);
  EXPECT_GE(store.bodies_on_disk(), 2 * PagedFanOut::kMessages);
  store.thin_out();
  store.compact();
  EXPECT_EQ(store.bodies_on_disk(), 4U);
  EXPECT_EQ(store.saved_format(), kFirstFormat);
  store.expect_complete();
}

TEST(SharedImages, StaySharedInARepairThatLosesOnlyTheCorruptOne) {
  PagedFanOut store({1, 2, 3});
  flip(store.disk, store.files(FileKind::kSegment).front().text(), 1000);
  EXPECT_EQ(verified(store.disk).missing(), 3U);
  store.repair_and_start();
  EXPECT_LE(store.bodies_on_disk(), PagedFanOut::kMessages + 2);
  store.alive.erase(1);
  store.expect_complete();
}

TEST(SharedImages, InAMissingFileAreReportedAtTheStart) {
  PagedFanOut store({1, 2});
  store.drain(1);
  store.compact();
  ASSERT_FALSE(store.disk.remove(store.files(FileKind::kSegment).front().text()));
  store.start();
  EXPECT_EQ(store.rig->store().recovered().damages.size(), 1U);
  EXPECT_EQ(verified(store.disk).missing(), PagedFanOut::kMessages);
  store.repair_and_start();
}

TEST(SharedImages, AreSalvagedWithoutASavedState) {
  for (const bool repairs : {false, true}) {
    PagedFanOut store({1, 2});
    for (const FileName& name : store.files(FileKind::kState))
      ASSERT_FALSE(store.disk.remove(name.text()));
    repairs ? store.repair_and_start() : store.start();
    EXPECT_EQ(store.drain(1), store.alive);
    store.compact();
    EXPECT_EQ(store.saved_format(), kCompactFormat);
    store.start();
    EXPECT_EQ(store.drain(2), store.alive);
  }
}

TEST(Compaction, KeepsOneCopyOfEachLiveMessageAndThenRests) {
  PagedFanOut store({1, 2, 3});
  EXPECT_FALSE(store.compaction().needs_new_plan());
  store.thin_out();
  EXPECT_TRUE(store.compaction().needs_new_plan());
  store.compact();
  EXPECT_EQ(store.bodies_on_disk(), 2U);
  const std::uint64_t moved = store.compaction().pages_moved();
  store.compact();
  EXPECT_EQ(store.compaction().pages_moved(), moved);
  EXPECT_FALSE(store.compaction().needs_new_plan());
  store.expect_complete();
}

TEST(Compaction, LosesNothingInACrashAtAnyStepAndGoesOnAfterIt) {
  int crashes_while_copying = 0;
  for (const bool cuts_power : {false, true}) {
    for (std::uint64_t step = 1;; ++step) {
      SCOPED_TRACE(step);
      PagedFanOut store({1, 2});
      store.thin_out();
      store.disk.crash_after(step);
      try {
        store.compact();
        break;
      } catch (const PowerCut&) {
        crashes_while_copying += store.compaction().is_copying() ? 1 : 0;
      }
      store.rig.reset();
      Random random(step);
      if (cuts_power) store.disk.crash(random);
      store.start();
      EXPECT_TRUE(store.rig->store().recovered().damages.empty());
      store.compact();
      EXPECT_EQ(store.bodies_on_disk(), 2U);
      store.expect_complete();
    }
  }
  EXPECT_GE(crashes_while_copying, 8);
}

// Runs the store until the worker's next job is a copy.
void run_until_copying(const PagedFanOut& store) {
  store.rig->store().save_state(true);
  for (int turn = 0; turn < 100 && !store.compaction().is_copying(); ++turn) {
    while (!store.rig->worker().idle()) store.rig->worker().run_one();
    store.rig->turn();
  }
  ASSERT_TRUE(store.compaction().is_copying());
}

TEST(Compaction, WaitsForSpaceOnAFullDisk) {
  for (const bool is_foreseen : {false, true}) {
    PagedFanOut store({1, 2});
    store.thin_out();
    run_until_copying(store);
    if (is_foreseen) store.disk.set_capacity(store.disk.bytes_used() + 3 * store.body_size);
    if (!is_foreseen) store.disk.fail({.operation = FakeDisk::Operation::kSync, .code = ENOSPC});
    store.rig->settle_down();
    EXPECT_EQ(store.compaction().pages_moved(), 0U);
    store.disk.set_capacity(UINT32_MAX);
    store.rig->clock().advance(60'000);
    store.compaction().proceed();
    store.rig->save_state();
    EXPECT_EQ(store.bodies_on_disk(), 2U);
    store.expect_complete();
  }
}

TEST(Compaction, LeavesAPageThatItCannotReadAtTheMoment) {
  PagedFanOut store({1});
  store.thin_out();
  run_until_copying(store);
  store.disk.fail({.operation = FakeDisk::Operation::kRead, .lasting = true});
  store.compact();
  store.disk.clear_faults();
  store.expect_complete();
}

TEST(Compaction, KeepsTheFileOfAReadThatWaitsForADescriptor) {
  PagedFanOut store({1});
  store.thin_out();
  run_until_copying(store);
  store.rig->worker().run_one();
  EXPECT_EQ(store.rig->queue(1).get(), "");
  store.rig->store().save_state(true);
  for (int turn = 0; turn < 8; ++turn) {
    store.disk.fail({.operation = FakeDisk::Operation::kOpen, .code = EMFILE});
    while (!store.rig->worker().idle()) store.rig->worker().run_one();
    store.rig->turn();
  }
  store.expect_complete();
}

TEST(Compaction, DoesNotRewriteFullPagesWithLargeHeadersAfterARestart) {
  PagedFanOut store({1}, kFormatVersion, 1, 255);
  store.compact();
  EXPECT_EQ(store.files(FileKind::kSegment).size(), 1U);
  EXPECT_EQ(store.compaction().pages_moved(), 0U);
  EXPECT_FALSE(store.compaction().needs_new_plan());
}

TEST(SeqList, BehavesLikeBitsAndIsStoredOnlyWhereAllowed) {
  Random random(1);
  SeqSet bits(1000, 9000);
  for (int i = 0; i < 100; ++i) bits.insert(1000 + below(random, i % 2 == 0 ? 8001 : 100));
  const SeqSet all = bits;
  SeqSet list = bits;
  list.shrink();
  const SeqSet all_listed = list;
  ASSERT_FALSE(list.list().empty());
  for (std::uint64_t seq = 990; seq < 9010; ++seq) {
    ASSERT_EQ(list.first_from(seq), bits.first_from(seq));
    if (chance(random, 70)) continue;
    ASSERT_EQ(list.erase(seq), bits.erase(seq));
  }
  for (SeqSet* set : {&list, &bits}) set->insert(5000);
  EXPECT_EQ(list.size(), bits.size());
  EXPECT_EQ(list.trimmed().words(), bits.trimmed().words());
  for (const SeqSet& same : {all.common(list), all_listed.common(list), all_listed.common(bits)})
    EXPECT_EQ(same.words(), all.common(bits).words());
  QueueState state;
  state.pages.emplace_back().alive = list;
  for (const std::uint32_t format : {kFirstFormat, kCompactFormat}) {
    std::string payload;
    EXPECT_EQ(append_queue_state(state, &payload, format), format);
    std::vector<QueueState> parsed;
    ASSERT_TRUE(parse_queue_states(payload, &parsed));
    EXPECT_EQ(parsed.at(0).pages.at(0).alive.words(), bits.words());
  }
}

}  // namespace
}  // namespace leveret::queue::store::page_compaction_test
