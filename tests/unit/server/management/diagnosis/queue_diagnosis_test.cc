#include "server/management/diagnosis/queue_diagnosis.h"

#include <array>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>

namespace leveret::server::queue_diagnosis_test {
namespace {

// A queue of an hour's age, with the counts of a minute ago in `before`.
struct QueueDiagnosisTest : testing::Test {
  QueueDiagnosis diagnose(std::int64_t unserved_ms = 0) {
    constexpr std::int64_t kHourMs = 3'600'000;
    now[Count::kReady] = row.state.depth.ready;
    now[Count::kUnacked] = row.state.depth.unacked;
    const auto past = std::make_shared<Series>();
    past->add(1, before, std::array{Series::Tier{1, 1000}});
    return {row, {now, {past}, kHourMs}, unserved_ms, losses};
  }

  ListedQueue listed;
  QueueRow row{listed};
  Counts before, now;
  std::vector<ReportedLoss> losses;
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
            "1,118,000 messages are ready, and the queue has no consumer. Nothing has been "
            "delivered for 2.5 min.");
  const std::int64_t old = diagnose().weight();
  before = {};
  now[Count::kPublish] = row.state.depth.ready = 20;
  EXPECT_GT(diagnose().weight(), old);
}

TEST_F(QueueDiagnosisTest, AQueueForRetriesIsMeantToHaveNoConsumer) {
  now[Count::kPublish] = row.state.depth.ready = 50;
  row.state.head_is_dead_letter = true;
  EXPECT_EQ(diagnose().reason({}),
            "50 dead letters arrived in the last minute. The queue holds 50.");
  listed.settings.message_ttl_ms = 90'000;
  listed.settings.dead_letter_exchange = "work";
  EXPECT_EQ(diagnose().severity(), Severity::kNone);
}

TEST_F(QueueDiagnosisTest, AConsumerIsStuckAfterAMinuteOrGoesInCircles) {
  row.state.depth = {.unacked = 1, .consumers = 1};
  EXPECT_EQ(diagnose(59'000).trouble(), "");
  EXPECT_EQ(diagnose(61'000).trouble(), "stuck");
  now[Count::kRedeliver] = 4000;
  EXPECT_TRUE(diagnose().reason({}).starts_with("Messages are redelivered repeatedly: 4,000"));
}

TEST_F(QueueDiagnosisTest, MissingCreditMattersAfterAMinuteIfNoActiveConsumerHasAny) {
  row.state.depth = {.ready = 3, .consumers = 2};
  row.state.unacked_by_consumer = {{ConsumerId{1}, 0}, {ConsumerId{2}, 0}};
  row.state.credit_by_consumer = row.state.unacked_by_consumer;
  EXPECT_EQ(diagnose(59'000).trouble(), "");
  EXPECT_EQ(diagnose(61'000).trouble(), "no_credit");
  row.state.credit_by_consumer.back().second = 5;
  EXPECT_EQ(diagnose(61'000).trouble(), "");
  row.state.active_tag = "first";
  EXPECT_EQ(diagnose(61'000).trouble(), "no_credit");
}

TEST_F(QueueDiagnosisTest, AFullQueueMattersWhileItDropsOrRefuses) {
  row.state.depth = {.ready = 1, .consumers = 1};
  listed.settings.max_length = 1;
  EXPECT_EQ(diagnose().trouble(), "");
  listed.settings.overflow = config::Overflow::kRejectPublish;
  EXPECT_EQ(diagnose().reason({}), "The queue is full at 1 message, and rejects new ones.");
}

TEST_F(QueueDiagnosisTest, OneThatShrinksSaysWhenItWillBeEmpty) {
  row.state.depth = {.ready = 600, .consumers = 1};
  before[Count::kReady] = 650;
  EXPECT_EQ(
      diagnose().reason({}),
      "The queue is draining. At this rate, its 600 ready messages will be consumed in 1 min.");
}

TEST_F(QueueDiagnosisTest, OneLostMessageWeighsMoreThanAnyBacklog) {
  now[Count::kPublish] = row.state.depth.ready = 100'000'000;
  const std::int64_t backlog = diagnose().weight();
  now[Count::kPublish] = row.state.depth.ready = 0;
  losses.push_back({{DiscardReason::kRejected}});
  EXPECT_GT(diagnose().weight(), backlog);
  EXPECT_EQ(diagnose().severity(), Severity::kWarning);
}

TEST_F(QueueDiagnosisTest, AnOldLossDoesNotHideThePresentState) {
  losses.push_back({{DiscardReason::kOverflow, 2}, 120'000});
  EXPECT_EQ(
      diagnose().reason({}),
      "2 messages were dropped, because the queue reached its length limit. The queue had no "
      "dead-letter exchange. This last happened 2 min ago. The queue is empty, and no message "
      "arrived in the last minute.");
}

}  // namespace

}  // namespace leveret::server::queue_diagnosis_test
