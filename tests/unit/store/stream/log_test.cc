#include "queue/stream/log.h"

#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "protocol/properties.h"
#include "tests/sim/manual_worker.h"
#include "tests/sim/sim_clock.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::queue::stream::log_test {
namespace {

struct LogRig {
  explicit LogRig(std::uint64_t count) {
    for (std::uint64_t id = 1; id <= count; ++id) {
      logs.push_back(std::make_shared<Log>(shared, id, std::deque<Segment>(),
                                           config::QueueSettings(),
                                           [this](std::uint64_t) { ++writes; }));
    }
  }

  static void append(Log& log, std::size_t bytes) {
    log.append(
        *Message::create({"x", "k", protocol::encode_properties({})}, std::string(bytes, 'b')),
        log.frontier().seq + 1, 0);
  }
  void settle() {
    for (const auto& log : logs) log->commit(log->frontier().end);
    while (!worker.idle()) worker.run_one();
  }

  store::FakeDisk disk{1};
  sim::ManualWorker worker;
  sim::SimClock clock;
  StreamStore files{disk, worker, worker, {UINT64_MAX, [] { return 7U; }, {}, {}, {}}};
  LoopStreams shared{files, clock, [](const std::function<void()>& task) { task(); }};
  std::vector<std::shared_ptr<Log>> logs;
  int writes = 0;
};

TEST(StreamLog, WritesOncePerMebibyteAndTheRestAtTheNextTick) {
  LogRig rig(1);
  Log& log = *rig.logs[0];
  for (int i = 0; i < 40; ++i) {
    LogRig::append(log, kChunkBytes);
    rig.settle();
  }
  EXPECT_EQ(rig.writes, 2);
  log.tick();
  rig.settle();
  const Segment segment = survey_streams(rig.disk, false)->streams[1].segments.at(0);
  for (Offset offset = 0; offset < 40; ++offset)
    EXPECT_EQ(read_chunks(rig.disk, segment, {offset})->from, offset);
}

TEST(StreamLog, ManySlowStreamsWriteLessOftenUnlessMemoryIsShort) {
  const auto writes_in_20_seconds = [](std::uint64_t budget) {
    LogRig rig(100);
    rig.shared.budget = budget;
    for (int second = 0; second < 20; ++second) {
      rig.clock.advance(1000);
      for (const auto& log : rig.logs) {
        log->tick();
        LogRig::append(*log, 100);
      }
      rig.settle();
    }
    return rig.writes;
  };
  EXPECT_EQ(writes_in_20_seconds(8U << 20), 100);
  EXPECT_GE(writes_in_20_seconds(100'000), 600);
}

RC_GTEST_PROP(StreamLog, NeverThrottlesPublishersUntilATick, (std::uint64_t seed)) {
  store::Random random(seed);
  LogRig rig(12);
  rig.shared.budget = 1U << 20;
  for (int round = 0; round < 3; ++round) {
    std::vector<std::pair<Log*, Offset>> paused;
    for (auto left = store::below(random, 24); left > 0; --left) {
      Log& log = *rig.logs[store::below(random, rig.logs.size())];
      LogRig::append(log, store::below(random, 2 * kChunkBytes));
      if (log.is_full()) paused.emplace_back(&log, log.stored_end());
    }
    rig.settle();
    RC_ASSERT(rig.shared.unwritten_bytes < rig.shared.budget / 2);
    for (const auto& [log, stored] : paused) RC_ASSERT(log->stored_end() > stored);
  }
}

}  // namespace
}  // namespace leveret::queue::stream::log_test
