#include "queue/store/saved_state.h"

#include <cerrno>
#include <gtest/gtest.h>

#include "disk_words.h"
#include "store_words.h"

namespace leveret::queue::store::saved_state_test {
namespace {

using Operation = FakeDisk::Operation;

class SavedStateTest : public testing::Test {
 protected:
  // A state of queues 1 to `queues`, each in a record of its own.
  DiskFailure save(std::uint32_t number, std::uint64_t queues) {
    SavedState state;
    state.number = number;
    state.journal_first = 10 * number;
    state.next_segment = 5;
    std::vector<std::string> payloads;
    for (std::uint64_t id = 1; id <= queues; ++id) {
      QueueState queue;
      queue.queue = id;
      queue.last_seq = 100 + id;
      queue.delivered_up_to = id;
      Page page;
      page.alive = SeqSet(20, 90);
      page.alive.insert(20);
      page.alive.insert(90);
      page.level = 2;
      page.top_level = true;
      page.location = {3, 4096, 512};
      page.body_bytes = 77;
      queue.pages.push_back(page);
      append_queue_state(queue, &payloads.emplace_back());
    }
    return save_state(disk_, state, payloads, [this] { return salt_++; });
  }
  LoadedState load() {
    std::vector<FileName> files;
    for (const std::string& text : *disk_.list()) {
      if (const auto name = FileName::parse(text)) files.push_back(*name);
    }
    damages_ = 0;
    return load_state(disk_, files, [this](const Damage&) { ++damages_; });
  }
  void damage(const std::string& name, std::uint64_t offset) {
    std::string bytes = content(disk_, name);
    bytes[offset] = static_cast<char>(bytes[offset] ^ 4);
    disk_.put(name, bytes);
  }

  FakeDisk disk_;
  std::uint64_t salt_ = 1;
  int damages_ = 0;
};

TEST_F(SavedStateTest, IsLoadedAsItWasSaved) {
  ASSERT_FALSE(save(1, 3));
  const LoadedState loaded = load();
  EXPECT_FALSE(loaded.damaged);
  EXPECT_EQ(loaded.state.number, 1u);
  EXPECT_EQ(loaded.newest, 1u);
  EXPECT_EQ(loaded.state.journal_first, 10u);
  EXPECT_EQ(loaded.state.next_segment, 5u);
  ASSERT_EQ(loaded.state.queues.size(), 3u);
  const QueueState& queue = loaded.state.queues[1];
  EXPECT_EQ(queue.queue, 2u);
  EXPECT_EQ(queue.last_seq, 102u);
  EXPECT_EQ(queue.delivered_up_to, 2u);
  ASSERT_EQ(queue.pages.size(), 1u);
  const Page& page = queue.pages[0];
  EXPECT_EQ(page.level, 2u);
  EXPECT_TRUE(page.top_level);
  EXPECT_EQ(page.count, 2u);
  EXPECT_EQ(page.body_bytes, 77u);
  EXPECT_TRUE(page.alive.contains(20));
  EXPECT_FALSE(page.alive.contains(21));
  EXPECT_TRUE(page.alive.contains(90));
  EXPECT_EQ(page.location.segment, 3u);
  EXPECT_EQ(page.location.offset, 4096u);
  EXPECT_EQ(page.location.bytes, 512u);
}

TEST_F(SavedStateTest, NoneIsAnEmptyOne) {
  const LoadedState loaded = load();
  EXPECT_FALSE(loaded.damaged);
  EXPECT_EQ(loaded.state.number, 0u);
  EXPECT_TRUE(loaded.state.queues.empty());
}

TEST_F(SavedStateTest, NewOneReplacesTheOld) {
  ASSERT_FALSE(save(1, 1));
  ASSERT_FALSE(save(2, 2));
  EXPECT_EQ(disk_.list()->size(), 2u);
  EXPECT_EQ(load().state.queues.size(), 2u);
}

TEST_F(SavedStateTest, FlippedBitInAnyByteOfOneCopyCostsNothing) {
  ASSERT_FALSE(save(1, 4));
  for (const std::string& name : *disk_.list()) {
    const std::string whole = content(disk_, name);
    for (std::uint64_t at = 0; at < whole.size(); ++at) {
      damage(name, at);
      const LoadedState loaded = load();
      EXPECT_FALSE(loaded.damaged) << name << at;
      EXPECT_EQ(loaded.state.queues.size(), 4u) << name << at;
      disk_.put(name, whole);
    }
  }
}

TEST_F(SavedStateTest, CopiesThatAreDamagedInDifferentPlacesMakeAWhole) {
  ASSERT_FALSE(save(1, 20));
  const auto names = *disk_.list();
  damage(names[0], 300);
  damage(names[1], 916);
  const LoadedState loaded = load();
  EXPECT_FALSE(loaded.damaged);
  EXPECT_EQ(loaded.state.queues.size(), 20u);
  EXPECT_EQ(damages_, 2);
}

TEST_F(SavedStateTest, SameDamageInBothCopiesIsToldAndCostsOneRecord) {
  ASSERT_FALSE(save(1, 20));
  ASSERT_FALSE(save(2, 20));
  for (const std::string& name : *disk_.list()) damage(name, 916);
  const LoadedState loaded = load();
  EXPECT_TRUE(loaded.damaged);
  EXPECT_EQ(loaded.state.queues.size(), 19u);
  EXPECT_EQ(damages_, 2);
}

TEST_F(SavedStateTest, CrashWhileItIsWrittenLeavesTheOldOneOrTheNew) {
  for (std::uint64_t change = 1; change < 12; ++change) {
    for (std::uint64_t seed = 1; seed < 20; ++seed) {
      disk_.~FakeDisk();
      new (&disk_) FakeDisk(seed);
      ASSERT_FALSE(save(1, 20));
      ASSERT_FALSE(disk_.sync_directory());
      disk_.crash_after(change);
      try {
        static_cast<void>(save(2, 30));
        disk_.crash_after(0);
      } catch (const PowerCut&) {
      }
      Random random(seed);
      disk_.crash(random);
      const LoadedState loaded = load();
      EXPECT_EQ(loaded.state.queues.size(), loaded.state.number == 1 ? 20u : 30u);
    }
  }
}

TEST_F(SavedStateTest, FullDiskLeavesTheOldOneAlone) {
  ASSERT_FALSE(save(1, 2));
  for (const Operation operation :
       {Operation::kOpen, Operation::kWrite, Operation::kSync, Operation::kSyncDirectory}) {
    for (const std::uint64_t nth : {1u, 2u}) {
      if (operation == Operation::kSyncDirectory && nth == 2) continue;
      disk_.fail({.operation = operation, .nth = nth, .code = ENOSPC});
      EXPECT_TRUE(save(2, 3));
      disk_.clear_faults();
      EXPECT_EQ(disk_.list()->size(), 2u);
      EXPECT_EQ(load().state.number, 1u);
    }
  }
}

TEST(QueueState, HostileBytesAreNone) {
  std::string payload;
  QueueState queue;
  queue.queue = 1;
  Page page;
  page.alive = SeqSet(1, 200);
  page.alive.insert(7);
  queue.pages.push_back(page);
  append_queue_state(queue, &payload);
  std::vector<QueueState> states;
  EXPECT_TRUE(parse_queue_states(payload, &states));
  for (std::size_t size = 1; size < payload.size(); ++size) {
    states.clear();
    EXPECT_FALSE(parse_queue_states(std::string_view(payload).substr(0, size), &states)) << size;
  }
  for (std::size_t at = 0; at < payload.size(); ++at) {
    std::string bytes = payload;
    bytes[at] = static_cast<char>(0xFF);
    states.clear();
    if (!parse_queue_states(bytes, &states)) continue;
    for (const QueueState& state : states) {
      for (const Page& each : state.pages) EXPECT_LE(each.count, 200u);
    }
  }
}

}  // namespace
}  // namespace leveret::queue::store::saved_state_test
