#include "queue/store/pages/journal_pages.h"

#include <cerrno>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "disk_words.h"
#include "queue/store/checks/repair.h"
#include "sample_store.h"
#include "store_rig.h"
#include "store_words.h"

// Pages that are ranges of journal files.
namespace leveret::queue::store::journal_pages_test {
namespace {

using Bodies = std::vector<std::string>;

// Queue 1 gets a backlog. A small message of queue 2 lies in the middle of each of its pages.
struct Backlog {
  static constexpr std::uint64_t kBodyBytes = 200;

  explicit Backlog(std::uint32_t format_limit = kFormatVersion) {
    disk.set_format_limit(format_limit);
    start();
  }

  void start() {
    rig.reset();
    disk.kill();
    RecoveryOptions recovery;
    recovery.use_spare_copies = true;
    rig = std::make_unique<StoreRig>(disk, 1000, sim::SimClock(), recovery);
    for (const StoreId id : {1U, 2U, 3U}) rig->queue(id);
  }
  void publish(StoreId id, std::size_t size) {
    std::string& body = published[id].emplace_back(std::to_string(++count));
    body.resize(size, '.');
    rig->queue(id).publish(body);
  }
  void page_out(std::uint64_t page_bytes = 2000) {
    Effects effects;
    rig->queue(1).core().storage().page_out(UINT32_MAX, {page_bytes, 0}, &effects);
    rig->queue(1).execute(effects);
    rig->settle_down();
    confirmed = published;
  }
  void fill(int pages, std::size_t neighbour_bytes = 4) {
    for (int page = 0; page < pages; ++page) {
      for (int i = 0; i < 5; ++i) {
        publish(1, kBodyBytes);
        if (i == 2) publish(2, neighbour_bytes);
      }
      page_out();
      rig->save_state();
    }
  }
  Bodies drain(StoreId id) const {
    Bodies bodies;
    for (StoreRig::Queue& queue = rig->queue(id); queue.core().counts().ready > 0;
         rig->settle_down()) {
      const std::string body = queue.get();
      if (body.empty()) continue;
      bodies.push_back(body.substr(0, body.find('*')));
      queue.ack(queue.last_got());
    }
    return bodies;
  }
  void expect_complete() {
    for (const StoreId id : {1U, 2U}) {
      Bodies found = drain(id);
      EXPECT_GE(found.size(), confirmed[id].size());
      // A crash may keep any of the unconfirmed messages.
      if (found.size() < published[id].size()) {
        found.resize(confirmed[id].size());
        EXPECT_EQ(found, confirmed[id]);
      } else {
        EXPECT_EQ(found, published[id]);
      }
    }
  }
  std::vector<std::string> files(std::string_view prefix) {
    std::vector<std::string> names = store_files(disk);
    std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
    return names;
  }
  std::vector<std::string> former_journals() { return files("segment-4"); }
  std::uint64_t bytes_copied() const { return rig->store().segments().bytes_written(); }
  void repair_and_start() {
    rig.reset();
    FakeDisk damaged;
    EXPECT_FALSE(repair(
        disk, damaged, verified(disk), [] { return std::uint64_t{99}; }, nullptr));
    EXPECT_TRUE(verified(disk).sound());
    start();
  }

  FakeDisk disk;
  std::unique_ptr<StoreRig> rig;
  std::map<StoreId, Bodies> published, confirmed;
  std::uint64_t count = 0;
};

TEST(JournalPages, AreNotCopiedAndFreeTheirFilesWhenConsumed) {
  Backlog store;
  store.fill(10);
  EXPECT_EQ(store.bytes_copied(), 0U);
  EXPECT_GE(store.former_journals().size(), 2U);
  EXPECT_EQ(store.rig->store().journal().format(), kJournalPageFormat);
  EXPECT_TRUE(verified(store.disk).sound());
  EXPECT_EQ(verified(store.disk).messages(), store.count);
  store.start();
  store.expect_complete();
  store.rig->save_state();
  EXPECT_TRUE(store.files("segment-").empty());
}

TEST(JournalPages, AreNotUsedWhileAnotherMachineCannotReadThem) {
  Backlog store(kTrailerFormat);
  store.fill(10);
  EXPECT_TRUE(store.former_journals().empty());
  EXPECT_EQ(store.rig->store().journal().format(), kFirstFormat);
  store.expect_complete();
}

TEST(JournalPages, AreNotUsedForMessagesThatLieFarApart) {
  Backlog store;
  store.fill(1, 3 * Backlog::kBodyBytes);
  EXPECT_GT(store.bytes_copied(), 5 * Backlog::kBodyBytes);
  store.expect_complete();
}

TEST(JournalPages, NeedRecordsThatEqualTheirEntries) {
  Backlog store;
  store.publish(1, Backlog::kBodyBytes);
  store.rig->settle_down();
  const Journal::FileInfo file = store.rig->store().journal().find_file(1).value();
  const auto is_found = [&](const auto& change, StoreId queue = 1) {
    Entry entry{.seq = MessageSeq(1),
                .message = message(store.published[1][0]),
                .published_at = store.rig->clock().now_ms()};
    change(entry);
    const PageWrite page{queue, 1, std::make_shared<std::vector<Entry>>(1, entry)};
    return find_page(store.disk, file.name, 0, file.bytes, page, store.rig->store().clock().shift())
        .has_value();
  };
  const auto keep = [](Entry&) {};
  EXPECT_TRUE(is_found(keep));
  EXPECT_FALSE(is_found(keep, 2));
  EXPECT_FALSE(is_found([](Entry& entry) { ++entry.seq.value; }));
  EXPECT_FALSE(is_found([](Entry& entry) { ++entry.published_at; }));
  EXPECT_FALSE(is_found([](Entry& entry) { ++entry.delivery_count; }));
  EXPECT_FALSE(is_found([](Entry& entry) { entry.redelivered = true; }));
  EXPECT_FALSE(is_found(
      [](Entry& entry) { entry.message = message(std::string(Backlog::kBodyBytes, 'x')); }));
  flip(store.disk, file.name.text(), 250);
  EXPECT_FALSE(is_found(keep));
}

TEST(JournalPages, HideOtherQueuesFromAReaderWithoutAKey) {
  Backlog store;
  store.fill(1);
  for (int life = 0; life < 2; ++life, store.start()) {
    std::size_t messages = 0;
    store.rig->queue(1).core().pages().for_each_page([&](const Page& page) {
      messages += store.rig->loop().page_reader()->read_now(page.location).value().size();
    });
    EXPECT_EQ(messages, 5U);
  }
}

TEST(JournalPages, DoNotKeepFilesThatHoldMostlyOtherRecords) {
  Backlog store;
  for (int i = 0; i < 10; ++i) {
    store.publish(1, Backlog::kBodyBytes);
    store.page_out(1);
    store.publish(3, 1500);
    store.drain(3);
    store.rig->save_state();
    EXPECT_LE(store.former_journals().size(), 1U);
  }
  EXPECT_GT(store.rig->loop().compaction().pages_moved(), 0U);
  store.start();
  store.expect_complete();
}

TEST(JournalPages, AreCompactedOnANearlyFullDisk) {
  constexpr std::uint64_t kFreeBytes = 3U << 20;
  Backlog store;
  for (int page = 0; page < 40; ++page) {
    for (int i = 0; i < 20; ++i) store.publish(1, 32'000);
    store.page_out(1U << 20);
  }
  store.rig->save_state();
  Bodies unacked;
  for (StoreRig::Queue& queue = store.rig->queue(1); queue.core().counts().ready > 0;
       store.rig->settle_down()) {
    const std::string body = queue.get();
    if (body.empty()) continue;
    queue.last_got() % 20 == 0 ? unacked.push_back(body) : queue.ack(queue.last_got());
  }
  const std::uint64_t used = store.disk.bytes_used();
  store.disk.set_capacity(used + kFreeBytes);
  store.rig->store().budget().note_free(kFreeBytes, 2 * kFreeBytes);
  for (int i = 0; i < 3; ++i) store.rig->save_state();
  EXPECT_LT(store.disk.bytes_used(), used / 2);
  store.start();
  EXPECT_EQ(store.drain(1), unacked);
}

TEST(JournalPages, LoseNothingInACrashAtAnyStep) {
  int renames_at_start = 0;
  for (const bool cuts_power : {false, true}) {
    for (std::uint64_t step = 1;; ++step) {
      SCOPED_TRACE(step);
      Backlog store;
      store.disk.crash_after(step);
      try {
        store.fill(8);
        break;
      } catch (const PowerCut&) {
        store.rig.reset();
      }
      Random random(step);
      cuts_power ? store.disk.crash(random) : store.disk.kill();
      EXPECT_TRUE(verified(store.disk).sound());
      const std::size_t renamed = store.former_journals().size();
      store.start();
      if (store.former_journals().size() > renamed) ++renames_at_start;
      EXPECT_TRUE(store.rig->store().recovered().damages.empty());
      store.expect_complete();
    }
  }
  EXPECT_GE(renames_at_start, 2);
}

TEST(JournalPages, OutlastARenameThatFindsNoSpace) {
  Backlog store;
  store.disk.fail({.operation = FakeDisk::Operation::kRename, .code = ENOSPC, .lasting = true});
  store.fill(10);
  EXPECT_TRUE(store.former_journals().empty());
  store.disk.clear_faults();
  store.rig->save_state();
  EXPECT_FALSE(store.former_journals().empty());
  store.start();
  store.expect_complete();
}

TEST(JournalPages, LoseOnlyTheCorruptMessage) {
  for (const bool repairs : {false, true}) {
    for (const bool is_renamed : {false, true}) {
      Backlog store;
      store.fill(is_renamed ? 10 : 1);
      flip(store.disk, store.files(is_renamed ? "segment-4" : "journal-").at(0), 300);
      EXPECT_EQ(verified(store.disk).missing(), 1U);
      repairs ? store.repair_and_start() : store.start();
      EXPECT_EQ(store.drain(1), Bodies(store.published[1].begin() + 1, store.published[1].end()));
      EXPECT_EQ(store.drain(2), store.published[2]);
    }
  }
}

TEST(JournalPages, AreSalvagedWithoutASavedState) {
  for (const bool repairs : {false, true}) {
    Backlog store;
    store.publish(3, 4);
    store.drain(3);
    store.fill(10);
    for (const std::string& name : store.files("state-")) ASSERT_FALSE(store.disk.remove(name));
    repairs ? store.repair_and_start() : store.start();
    store.rig->save_state();
    store.start();
    store.expect_complete();
    EXPECT_TRUE(store.drain(3).empty());
  }
}

}  // namespace
}  // namespace leveret::queue::store::journal_pages_test
