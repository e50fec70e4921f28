#include <gtest/gtest.h>
#include <string>

#include "protocol/deduplication_value.h"
#include "protocol/properties.h"
#include "queue_store_fixture.h"
#include "sample_store.h"

// What a queue knows about the messages that only its pages have.
namespace leveret::queue::store::page_survey_test {
namespace {

class PageSurvey : public QueueStoreTest {
 protected:
  static constexpr std::size_t kMessages = 40;
  static std::size_t size_of(std::size_t number) { return 1 + number * number % 97; }

  MessageQueue& core() { return rig().queue(1, settings_).core(); }
  template <typename Command>
  void run(const Command& command) {
    Effects effects;
    command(&effects);
    rig().queue(1).execute(effects);
  }
  bool accepts(std::size_t number, bool persistent = true) {
    protocol::FieldTableBuilder headers;
    headers.string(protocol::kDeduplicationHeader,
                   std::string(number % 2 * 130, 'k') + std::to_string(number));
    const std::string table = headers.take();
    protocol::BasicProperties properties;
    properties.headers = protocol::FieldTable(table);
    const std::string encoded = protocol::encode_properties(properties);
    Message::Parts parts;
    parts.properties = encoded;
    parts.persistent = persistent;
    const std::uint64_t before = core().last_seq();
    run([&](Effects* effects) {
      core().publish(Message::create(parts, std::string(size_of(number), 'b')), 0, effects);
    });
    return core().last_seq() > before;
  }
  // A transient message follows each persistent one.
  void fill() {
    for (std::size_t i = 0; i < kMessages; ++i) {
      ASSERT_TRUE(accepts(i) && accepts(1000 + i, /*persistent=*/false));
      stored_bytes_ += size_of(i);
      rig().turn();
    }
    rig().queue(1).page_out();
    rig().settle_down();
    rig().save_state();
  }
  void restart_without_measuring() {
    kill();
    RecoveryOptions recovery;
    recovery.measure_bytes = 0;
    rig_ = std::make_unique<StoreRig>(disk_, 1000, sim::SimClock(), recovery);
  }
  // Rewrites the state without the flag for exact bytes, and with totals that are far too high.
  void make_state_of_older_release() {
    kill();
    for (const std::string& text : store_files(disk_)) {
      const auto name = FileName::parse(text);
      if (!name || name->kind != FileKind::kState) continue;
      const auto file = disk_.open(text, Disk::OpenMode::kReadWrite);
      RecordReader reader(**file, *name, 0, *(*file)->size(), [](const Damage&) {});
      RecordBatch batch;
      while (const auto record = reader.next()) {
        std::string payload(record->payload);
        if (record->type == RecordType::kState) put_u32(&payload[0x0C], 0);
        if (record->type == RecordType::kQueueState) put_u64(&payload[0x1C + 0x18], 1 << 20);
        batch.add(record->type, payload);
      }
      batch.seal(*name, 0);
      ASSERT_FALSE((*file)->write_at(0, batch.parts()));
    }
  }
  // As a move through the HTTP API does.
  void remove_all_readable() {
    Cursor cursor;
    while (true) {
      Look seen = core().view().look(&cursor, 10);
      if (seen.page == nullptr && seen.entries.empty()) return;
      if (seen.page != nullptr) {
        seen.entries =
            core().view().still_ready(seen.page->number, seen.after,
                                      *rig().loop().page_reader()->read_now(seen.page->location));
      }
      for (const Entry& entry : seen.entries)
        run([&](Effects* effects) { core().remove(entry, effects); });
    }
  }

  config::QueueSettings settings_;
  std::uint64_t stored_bytes_ = 0;
};

TEST_F(PageSurvey, TheSavedStateHasTheExactBytesOfPersistentMessages) {
  fill();
  restart_without_measuring();
  EXPECT_GT(core().counts().paged, 0u);
  EXPECT_EQ(core().counts().ready_bytes, stored_bytes_);
}

TEST_F(PageSurvey, AStartReplacesTheEstimatesOfAnOlderRelease) {
  fill();
  make_state_of_older_release();
  EXPECT_EQ(core().counts().ready_bytes, stored_bytes_);
}

TEST_F(PageSurvey, ALimitDropsNothingWhileADeepBacklogIsMeasured) {
  fill();
  make_state_of_older_release();
  settings_.max_length_bytes = static_cast<std::int64_t>(stored_bytes_ + size_of(kMessages));
  restart_without_measuring();
  const std::uint64_t paged = core().counts().paged;
  EXPECT_TRUE(accepts(kMessages));
  rig().settle_down();
  EXPECT_EQ(core().counts().ready, kMessages + 1);
  EXPECT_EQ(core().counts().ready_bytes, stored_bytes_ + size_of(kMessages));
  EXPECT_EQ(core().counts().paged, paged);
}

TEST_F(PageSurvey, EmptyingUnmeasuredPagesLeavesNoBytes) {
  fill();
  make_state_of_older_release();
  restart_without_measuring();
  remove_all_readable();
  rig().settle_down();
  EXPECT_EQ(core().counts().ready, 0u);
  EXPECT_EQ(core().counts().ready_bytes, 0u);
}

TEST_F(PageSurvey, BrowsingADamagedPageCorrectsTheCounts) {
  fill();
  for (const std::string& name : store_files(disk_)) {
    if (name.starts_with("segment-")) flip(disk_, name, 100);
  }
  core().pages().for_each_page(
      [this](const Page& page) { rig().loop().read_page(1, page.location, [](const auto&) {}); });
  rig().settle_down();
  EXPECT_LT(core().counts().ready, 2 * kMessages);
  remove_all_readable();
  EXPECT_EQ(core().counts().ready, 0u);
  EXPECT_EQ(core().counts().ready_bytes, 0u);
}

TEST_F(PageSurvey, DuplicatesAreKnownAfterARestartHoweverFarTheSurveyIs) {
  settings_.deduplicates = true;
  fill();
  for (const int pages_read : {0, 3, 100}) {
    kill();
    EXPECT_GT(core().counts().paged, 0u);
    for (int i = 0; i < pages_read; ++i) {
      rig().worker().run_one();
      rig().turn();
    }
    for (std::size_t i = 0; i < kMessages; ++i) EXPECT_FALSE(accepts(i)) << i;
  }
  EXPECT_TRUE(accepts(1020));
  remove_all_readable();
  for (std::size_t i = 0; i < kMessages; ++i) EXPECT_TRUE(accepts(i)) << i;
}

TEST_F(PageSurvey, ATransientOriginalDoesNotKeepAPersistentMessageOut) {
  settings_.deduplicates = true;
  fill();
  EXPECT_FALSE(accepts(1020, /*persistent=*/false));
  EXPECT_TRUE(accepts(1020));
  EXPECT_FALSE(accepts(1020));
}

TEST_F(PageSurvey, APolicyThatTurnsDeduplicationOnCoversThePages) {
  fill();
  settings_.deduplicates = true;
  run([this](Effects* effects) { core().apply_settings(settings_, 0, effects); });
  for (std::size_t i = 0; i < kMessages; ++i) EXPECT_FALSE(accepts(i)) << i;
  EXPECT_TRUE(accepts(kMessages));
}

}  // namespace
}  // namespace leveret::queue::store::page_survey_test
