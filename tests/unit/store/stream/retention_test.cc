#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <string>

#include "protocol/properties.h"
#include "queue/stream/check.h"
#include "queue/stream/log.h"
#include "tests/sim/manual_worker.h"
#include "tests/sim/sim_clock.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::queue::stream::retention_test {
namespace {

// One run of a broker with one stream, which has no limits at first.
struct Process {
  Process(store::FakeDisk& disk, store::Random& random)
      : files(disk, worker, worker,
              {UINT64_MAX, [&random] { return random(); },
               [](const Damage& it) { ADD_FAILURE() << it.file << ": " << it.what; },
               [](const std::string&) {}, [](const std::string& what) { ADD_FAILURE() << what; }}) {
  }

  void append(int count, std::size_t bytes) {
    const MessageRef message =
        Message::create({"x", "k", protocol::encode_properties({})}, std::string(bytes, 'b'));
    for (int i = 0; i < count; ++i) log->append(*message, log->frontier().seq + 1, clock.wall_ms());
    log->commit(log->frontier().end);
    settle();
  }
  void settle() {
    for (int second = 0; second < 4; ++second) {
      clock.advance(1000);
      log->tick();
      while (!worker.idle()) worker.run_one();
    }
  }
  void apply(const config::QueueSettings& settings) {
    log->apply_settings(settings);
    settle();
  }
  bool has_each_offset_once() {
    store::Verification found;
    return !verify_streams(files.disk, &found) && found.sound() &&
           found.queues.at(0).messages == log->messages() &&
           log->messages() == log->frontier().end - log->begin();
  }

  sim::ManualWorker worker;
  sim::SimClock clock;
  StreamStore files;
  LoopStreams shared{files, clock, [](const std::function<void()>& task) { task(); }};
  std::shared_ptr<Log> log = std::make_shared<Log>(shared, 1, files.take(1).segments,
                                                   config::QueueSettings(), [](std::uint64_t) {});
};

constexpr std::uint64_t kFileBytes = 70'000;

config::QueueSettings size_limit(std::uint64_t bytes) {
  config::QueueSettings settings;
  settings.max_length_bytes = static_cast<std::int64_t>(bytes);
  settings.segment_bytes = kFileBytes;
  return settings;
}

RC_GTEST_PROP(StreamRetention, KeepsItsLimitAndFreesTheRest, (std::uint64_t seed)) {
  store::Random random(seed);
  store::FakeDisk disk;
  Process process(disk, random);
  for (int round = 0; round < 3; ++round) {
    process.append(20, store::below(random, 40'000));
    const std::uint64_t before = process.log->bytes();
    const std::uint64_t limit = store::below(random, 600'000);
    process.apply(size_limit(limit));
    RC_ASSERT(process.log->begin() == 0 || process.log->bytes() >= std::min(before, limit));
    RC_ASSERT(disk.bytes_used() < limit + 3 * kFileBytes);
    RC_ASSERT(process.has_each_offset_once());
  }
}

TEST(StreamRetention, SurvivesAPowerCutAtEachStepOfASplit) {
  bool was_cut = true;
  for (std::uint64_t step = 1; was_cut; ++step) {
    store::Random random(step);
    store::FakeDisk disk;
    try {
      Process first(disk, random);
      first.append(12, 40'000);
      // A split can only cut at an index entry, and the newest entries are not synced.
      const auto names = *disk.list();
      for (const std::string& name : names) (*disk.open(name, Disk::OpenMode::kReadWrite))->sync();
      disk.crash_after(step);
      first.apply(size_limit(200'000));
      was_cut = false;
      disk.crash_after(UINT32_MAX);
    } catch (const store::PowerCut&) {
      disk.crash(random);
    }
    Process second(disk, random);
    ASSERT_TRUE(second.has_each_offset_once()) << step;
    second.apply(size_limit(200'000));
    EXPECT_EQ(second.log->begin(), 7U) << step;
    EXPECT_EQ(second.log->frontier().end, 12U) << step;
  }
}

TEST(StreamRetention, ASplitNeedsRoomForOnlyOnePiece) {
  store::Random random(1);
  store::FakeDisk disk;
  Process process(disk, random);
  process.append(50, 40'000);
  disk.set_capacity(disk.bytes_used() + 2 * kFileBytes);
  process.apply(size_limit(1'000'000));
  EXPECT_EQ(process.log->messages(), 25U);
}

TEST(StreamRetention, ALowerAgeFreesTheOldPartOfAFile) {
  store::Random random(1);
  store::FakeDisk disk;
  Process process(disk, random);
  process.append(50, 40'000);
  process.clock.advance(3'600'000);
  process.append(10, 40'000);
  config::QueueSettings settings;
  settings.max_age_ms = 600'000;
  EXPECT_EQ(process.log->would_drop(settings)(), 50U);
  process.apply(settings);
  EXPECT_EQ(process.log->messages(), 10U);
  EXPECT_LT(disk.bytes_used(), 500'000U);
}

}  // namespace
}  // namespace leveret::queue::stream::retention_test
