#include <algorithm>
#include <gtest/gtest.h>

#include "queue/store/disk/file_name.h"
#include "queue/store/pages/segments.h"
#include "queue/store/queue_state.h"
#include "queue/store/saved_state.h"
#include "tests/unit/store/fake_disk.h"
#include "tests/unit/store/small_broker.h"

// Starts after crashes at unlucky moments.
namespace leveret::queue::store::recovery_crash_test {
namespace {

constexpr StoreId kQueue = 1;
constexpr SmallBroker::Content kLarge{64 * 1024, 0, true};

std::vector<std::string> publish_many(SmallBroker& broker, int count) {
  std::vector<std::string> names;
  for (int i = 0; i < count; ++i) {
    names.push_back("m" + std::to_string(i));
    broker.publish(names.back(), {kQueue}, kLarge);
  }
  return names;
}

std::vector<std::string> files_of(Disk& disk, FileKind kind) {
  std::vector<std::string> names;
  for (const std::string& name : *disk.list()) {
    const auto parsed = FileName::parse(name);
    if (parsed && parsed->kind == kind) names.push_back(name);
  }
  return names;
}

TEST(RecoveryCrash, StateThatWasNotFinishedDoesNotTakeTheOneBeforeWithIt) {
  FakeDisk disk;
  const auto names = [&] {
    SmallBroker broker(disk, {256 * 1024, 512 * 1024, {}});
    auto published = publish_many(broker, 60);
    broker.page_out(kQueue);
    broker.save_state();
    EXPECT_FALSE(files_of(disk, FileKind::kSegment).empty());
    return published;
  }();
  // The beginning of another.
  disk.put(FileName{FileKind::kState, 900, 1, 0}.text(), "half");
  disk.kill();
  { SmallBroker broker(disk); }
  disk.kill();
  SmallBroker broker(disk);
  EXPECT_EQ(broker.drain(kQueue), names);
}

TEST(RecoveryCrash, FirstStateThatWasNotFinishedIsNotBelieved) {
  FakeDisk disk;
  const auto names = [&] {
    SmallBroker broker(disk);
    return publish_many(broker, 20);
  }();
  disk.kill();
  // All but the end of a state that begins with journal file 3.
  std::string state;
  {
    FakeDisk other;
    ASSERT_FALSE(save_state(other, {1, 3, 1, {}, {}}, {}, [] { return 5; }));
    state = *other.durable(FileName{FileKind::kState, 1, 5, 0}.text());
  }
  disk.put(FileName{FileKind::kState, 1, 5, 0}.text(), state.substr(0, state.size() - 24));
  { SmallBroker broker(disk); }
  SmallBroker broker(disk);
  EXPECT_EQ(broker.drain(kQueue), names);
}

TEST(RecoveryCrash, WithoutAWholeStateSegmentsAreSetAsideNotRemoved) {
  FakeDisk disk;
  {
    SmallBroker broker(disk, {256 * 1024, 512 * 1024, {}});
    publish_many(broker, 60);
    broker.page_out(kQueue);
    broker.save_state();
  }
  for (const std::string& name : files_of(disk, FileKind::kState)) ASSERT_FALSE(disk.remove(name));
  const auto before = files_of(disk, FileKind::kSegment);
  ASSERT_FALSE(before.empty());
  { SmallBroker broker(disk); }
  const auto all = *disk.list();
  for (const std::string& name : before) {
    EXPECT_TRUE(std::count(all.begin(), all.end(), name + ".damaged") == 1) << name;
  }
}

TEST(RecoveryCrash, WhatAKilledProcessLeftUnsyncedIsSyncedBeforeOlderFilesGo) {
  for (std::uint64_t at = 1; at < 40; ++at) {
    FakeDisk disk;
    std::vector<std::string> names;
    try {
      SmallBroker broker(disk, {256 * 1024, 512 * 1024, {}});
      names = publish_many(broker, 40);
      broker.page_out(kQueue);
      broker.save_state();
      broker.publish("last", {kQueue}, kLarge);
      names.push_back("last");
      disk.crash_after(at);
      broker.save_state();
    } catch (const PowerCut&) {
    }
    disk.kill();
    {
      // A new journal file makes removals durable.
      SmallBroker broker(disk);
      broker.publish("more", {kQueue});
      names.push_back("more");
    }
    Random random(at);
    disk.crash(random, {FakeDisk::Unsynced::kNothing, false});
    SmallBroker broker(disk);
    EXPECT_EQ(broker.drain(kQueue), names) << at;
  }
}

// A stored page with these messages.
Page write_page(Segments& segments, const std::vector<std::uint64_t>& seqs) {
  auto run = std::make_shared<std::vector<Entry>>();
  Page page;
  page.alive = SeqSet(seqs.front(), seqs.back());
  for (std::uint64_t seq : seqs) {
    Message::Parts parts;
    const std::string name = "m" + std::to_string(seq);
    parts.routing_key = name;
    parts.properties = std::string_view("\0\0", 2);
    parts.persistent = true;
    Entry& entry = run->emplace_back();
    entry.seq = MessageSeq(seq);
    entry.message = Message::create(parts, "body");
    page.alive.insert(seq);
    page.body_bytes += 4;
  }
  page.location = segments.write({{kQueue, 1, run}}, 0)->front();
  return page;
}

TEST(RecoveryCrash, MessagesOfAPageThatLiesWithinAnotherOutliveManyStarts) {
  FakeDisk disk;
  std::uint64_t salt = 0;
  const auto random = [&salt] { return ++salt; };
  Segments segments(disk, random);
  QueueState state;
  state.queue = kQueue;
  state.last_seq = 7;
  state.pages = {write_page(segments, {1, 2, 6, 7}), write_page(segments, {3, 4, 5})};
  std::string payload;
  append_queue_state(state, &payload);
  ASSERT_FALSE(save_state(disk, {1, 1, 3, {}, {}}, {payload}, random));
  for (int start = 0; start < 4; ++start) {
    SmallBroker broker(disk);
    EXPECT_EQ(broker.counts(kQueue).ready, 7u) << start;
    EXPECT_TRUE(broker.damages().empty()) << start;
    if (start % 2 != 0) broker.save_state();
    if (start % 2 != 0) broker.save_state();
    disk.kill();
  }
  SmallBroker broker(disk);
  EXPECT_EQ(broker.drain(kQueue).size(), 7u);
}

TEST(RecoveryCrash, PageThatTheJournalEmptiedIsNotMissingAtTheNextStart) {
  FakeDisk disk;
  {
    SmallBroker broker(disk);
    publish_many(broker, 40);
    broker.page_out(kQueue);
    broker.save_state();
    broker.drain(kQueue);
  }
  for (int start = 0; start < 2; ++start) {
    disk.kill();
    SmallBroker broker(disk);
    EXPECT_TRUE(broker.damages().empty()) << broker.damages().front().what;
  }
}

TEST(RecoveryCrash, JournalGoesOnBehindTheStateThoughNoFileIsLeft) {
  FakeDisk disk;
  for (int round = 0; round < 2; ++round) {
    SmallBroker broker(disk);
    publish_many(broker, 3);
    broker.drain(kQueue);
    disk.kill();
    SmallBroker idle(disk);
    idle.save_state();
    EXPECT_TRUE(idle.store().journal().close());
  }
  for (const std::string& name : files_of(disk, FileKind::kJournal)) {
    ASSERT_FALSE(disk.remove(name));
  }
  const auto names = [&] {
    SmallBroker broker(disk);
    return publish_many(broker, 3);
  }();
  disk.kill();
  SmallBroker broker(disk);
  EXPECT_EQ(broker.drain(kQueue).size(), names.size());
}

TEST(RecoveryCrash, BlockThatTheDiskDoesNotGiveEndsTheStartAndCostsNothing) {
  FakeDisk disk;
  std::vector<std::string> names;
  {
    SmallBroker broker(disk);
    names = publish_many(broker, 3);
  }
  disk.kill();
  // The first read of the journal and the one of its second block again.
  disk.fail({FakeDisk::Operation::kRead, 1});
  disk.fail({FakeDisk::Operation::kRead, 3});
  EXPECT_THROW(SmallBroker{disk}, StoreError);
  SmallBroker broker(disk);
  EXPECT_TRUE(broker.damages().empty());
  EXPECT_EQ(broker.drain(kQueue), names);
}

TEST(RecoveryCrash, DamagedJournalFileIsSetAsideNotRemoved) {
  FakeDisk disk;
  {
    SmallBroker broker(disk);
    publish_many(broker, 6);
  }
  const std::string damaged = files_of(disk, FileKind::kJournal).front();
  std::string content = *disk.durable(damaged);
  content[100] ^= 1;
  disk.put(damaged, content);
  SmallBroker broker(disk, {256 * 1024, 1, {}});
  EXPECT_EQ(broker.damages().size(), 1u);
  EXPECT_EQ(broker.drain(kQueue).size(), 5u);
  broker.save_state();
  const auto all = *disk.list();
  EXPECT_EQ(std::count(all.begin(), all.end(), damaged), 0);
  EXPECT_EQ(std::count(all.begin(), all.end(), damaged + ".damaged"), 1);
}

}  // namespace
}  // namespace leveret::queue::store::recovery_crash_test
