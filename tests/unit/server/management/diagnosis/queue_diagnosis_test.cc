#include "server/management/diagnosis/queue_diagnosis.h"

#include <array>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>

namespace leveret::server {
namespace {

// A queue of an hour's age, with the counts of a minute ago in `before`.
struct QueueDiagnosisTest : testing::Test {
  QueueDiagnosis diagnose(std::int64_t unserved_ms = 0) {
    constexpr std::int64_t kHourMs = 3'600'000;
    now[Count::kReady] = row.state.depth.ready;
    now[Count::kUnacked] = row.state.depth.unacked;
    const auto past = std::make_shared<Series>();
    past->add(1, before, std::array{Series::Tier{1, 1000}});
    return {row, {now, {past}, kHourMs}, unserved_ms};
  }

  ListedQueue listed;
  QueueRow row{listed};
  Counts before, now;
};

TEST_F(QueueDiagnosisTest, ABusyQueueThatIsALittleLongerDoesNotGrow) {
  row.state.depth = {.ready = 500, .consumers = 1};
  now[Count::kPublish] = 1'000'000;
  EXPECT_EQ(diagnose().severity(), Severity::kNone);
  now[Count::kPublish] = 1000;
  EXPECT_EQ(diagnose().trouble(), "grows");
}

TEST_F(QueueDiagnosisTest, AnOldBacklogWeighsLessThanASmallOneThatGrows) {
  before[Count::kReady] = row.state.depth.ready = 1'118'000;
  EXPECT_EQ(diagnose(150'000).reason({}),
            "1,118,000 messages wait; nobody has consumed for 2.5 min.");
  const std::int64_t old = diagnose().weight();
  before = {};
  now[Count::kPublish] = row.state.depth.ready = 20;
  EXPECT_GT(diagnose().weight(), old);
}

TEST_F(QueueDiagnosisTest, AQueueForRetriesIsMeantToHaveNoConsumer) {
  now[Count::kPublish] = row.state.depth.ready = 50;
  row.state.head_is_dead_letter = true;
  EXPECT_EQ(diagnose().reason({}), "50 new dead letters in the last minute; 50 wait.");
  listed.settings.message_ttl_ms = 90'000;
  listed.settings.dead_letter_exchange = "work";
  EXPECT_EQ(diagnose().severity(), Severity::kNone);
}

TEST_F(QueueDiagnosisTest, AConsumerIsStuckAfterAMinuteOrGoesInCircles) {
  row.state.depth = {.unacked = 1, .consumers = 1};
  EXPECT_EQ(diagnose(59'000).trouble(), "");
  EXPECT_EQ(diagnose(61'000).trouble(), "stuck");
  now[Count::kRedeliver] = 4000;
  EXPECT_TRUE(diagnose().reason({}).starts_with("Messages keep coming back: 4,000"));
}

TEST_F(QueueDiagnosisTest, AFullQueueMattersWhileItDropsOrRefuses) {
  row.state.depth = {.ready = 1, .consumers = 1};
  listed.settings.max_length = 1;
  EXPECT_EQ(diagnose().trouble(), "");
  listed.settings.overflow = config::Overflow::kRejectPublish;
  EXPECT_EQ(diagnose().reason({}), "Full at 1 message: new ones are refused.");
}

TEST_F(QueueDiagnosisTest, OneThatShrinksSaysWhenItWillBeEmpty) {
  row.state.depth = {.ready = 600, .consumers = 1};
  before[Count::kReady] = 650;
  EXPECT_EQ(diagnose().reason({}),
            "Shrinks: at this pace its 600 waiting messages are gone in 1 min.");
}

}  // namespace

}  // namespace leveret::server
