#include <cerrno>
#include <cstdint>
#include <functional>
#include <gtest/gtest.h>
#include <string>

#include "queue/removal/purge.h"
#include "queue/store/checks/repair.h"
#include "queue_store_fixture.h"
#include "sample_store.h"

namespace leveret::queue::store::read_error_test {
namespace {

using Operation = FakeDisk::Operation;

class ReadError : public QueueStoreTest {
 protected:
  static constexpr std::uint64_t kMessages = 40;
  static std::string body(std::uint64_t seq) { return std::to_string(seq) + std::string(100, '.'); }

  void SetUp() override {
    for (std::uint64_t seq = 1; seq <= kMessages; ++seq) queue().publish(body(seq));
    rig().turn();
    queue().page_out();
    rig().settle_down();
  }
  StoreRig::Queue& queue() { return rig().queue(1); }
  const Page& first_page() { return *queue().core().pages().page_reaching(0, 0); }
  ReadOutcome read_first_page(IfUnreadable if_unreadable) {
    ReadOutcome result;
    rig().loop().page_in(
        1, first_page().number, [&](const ReadOutcome& it) { result = it; }, nullptr,
        if_unreadable);
    rig().settle_down();
    disk_.clear_faults();
    return result;
  }
};

TEST_F(ReadError, LeavesThePageAndItsFileAsTheyAre) {
  for (const Operation operation : {Operation::kOpen, Operation::kRead}) {
    for (const int code : {EIO, EACCES, ESTALE, EMFILE}) {
      disk_.fail({.operation = operation, .code = code, .lasting = true});
      const ReadOutcome outcome = read_first_page(IfUnreadable::kWait);
      ASSERT_TRUE(outcome.error);
      EXPECT_EQ(outcome.error->code, code);
      EXPECT_EQ(outcome.messages, first_page().count);
    }
  }
  for (std::uint64_t seq = 1; seq <= kMessages; ++seq) {
    EXPECT_EQ(get(queue()), body(seq));
    queue().ack(seq);
  }
  rig().save_state();
  const auto names = *disk_.list();
  for (const std::string& name : names) EXPECT_FALSE(is_set_aside(name)) << name;
}

TEST_F(ReadError, MissingFileDropsThePage) {
  const std::uint64_t count = first_page().count;
  disk_.fail({.operation = Operation::kOpen, .code = ENOENT});
  EXPECT_FALSE(read_first_page(IfUnreadable::kWait).error);
  EXPECT_EQ(queue().core().counts().ready, kMessages - count);
}

TEST_F(ReadError, SkipCostsOnlyWhatItsFileWithholdsNow) {
  const std::uint64_t count = first_page().count;
  disk_.fail({.operation = Operation::kOpen, .code = EMFILE});
  EXPECT_TRUE(read_first_page(IfUnreadable::kSkip).error);
  disk_.fail({.operation = Operation::kOpen, .code = EIO});
  EXPECT_EQ(read_first_page(IfUnreadable::kSkip).messages, count);
  EXPECT_EQ(read_first_page(IfUnreadable::kSkip).messages, 0U);
  EXPECT_EQ(queue().core().counts().ready, kMessages - count);
  EXPECT_EQ(queue().core().check_balance(), "");
}

TEST_F(ReadError, PurgeKeepsTheNewerMessagesOfAnUnreadablePage) {
  ASSERT_GT(first_page().count, 1U);
  const std::uint64_t purged = first_page().alive.first();
  Effects effects;
  queue().core().pages().purge_page_up_to(first_page().number, MessageSeq(purged), nullptr,
                                          &effects);
  queue().execute(effects);
  EXPECT_EQ(queue().core().counts().ready, kMessages - 1);
  rig().save_state();
  restart_broker();
  for (std::uint64_t seq = 1; seq <= kMessages; ++seq) {
    if (seq == purged) continue;
    EXPECT_EQ(get(queue()), body(seq));
  }
  EXPECT_EQ(queue().core().counts().ready_bytes, 0U);
}

// Runs use(disk) on copies of a store. Each time, a few other reads or opens in a row fail.
void expect_no_loss(FakeDisk& sample, const std::function<void(FakeDisk&)>& use) {
  const Names before = names_in(sample);
  for (const Operation operation : {Operation::kOpen, Operation::kRead}) {
    for (std::uint64_t first = 1; first < 60; ++first) {
      FakeDisk disk;
      copy_files(sample, disk);
      for (std::uint64_t nth = first; nth < first + 4; ++nth) disk.fail({operation, nth, EIO});
      use(disk);
      disk.clear_faults();
      disk.kill();
      ASSERT_EQ(names_in(disk), before) << static_cast<int>(operation) << " from " << first;
    }
  }
}

TEST(PassingReadError, CostsAStartNothing) {
  FakeDisk sample;
  make_sample_store(sample);
  expect_no_loss(sample, [](FakeDisk& disk) {
    try {
      StoreRig rig(disk, 1000, {}, {.progress = {}, .use_spare_copies = true});
      disk.clear_faults();
      for (const auto& [id, priority] : rig.store().unclaimed()) {
        config::QueueSettings settings;
        if (priority > 0) settings.max_priority = static_cast<std::uint8_t>(priority);
        rig.queue(id, settings);
      }
      rig.save_state();
    } catch (const StoreError& error) {
      EXPECT_NE(std::string(error.what()).find("Input/output error"), std::string::npos);
    }
  });
}

TEST(PassingReadError, CostsARepairNothingInFilesThatPassedItsCheck) {
  FakeDisk sample;
  make_sample_store(sample);
  const Verification found = verified(sample);
  expect_no_loss(sample, [&found](FakeDisk& disk) {
    FakeDisk aside;
    std::uint64_t salt = 1000;
    repair(
        disk, aside, found, [&salt] { return ++salt; }, nullptr);
  });
}

}  // namespace
}  // namespace leveret::queue::store::read_error_test
