#include "server/core/clients/socket/read_pace.h"

#include <algorithm>
#include <cstddef>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace leveret::server::read_pace_test {
namespace {

// A client as a millisecond shows it.
struct PacedClient {
  int reads = 0;  // if it is read at once
  int messages_a_read = 0;
  int window = 1'000'000;  // messages that it sends before it needs an answer
  std::size_t message_bytes = 100;
  std::size_t unacked = 0;  // 0: it publishes; else it acknowledges
  bool drained = true;
  std::size_t spare = 0;
  bool pipelined = false;
  bool answered = false;
  bool confirms = false;
};

struct ReadPaceTest : testing::Test {
  // For how many of so many milliseconds the client is batched.
  MonotonicMs batched_of(MonotonicMs time, const PacedClient& client, ReadPace& by) {
    const auto send = [&](int messages) {
      for (int i = 0; i < messages; ++i) {
        client.unacked == 0 ? by.count() : by.count_settlement(client.unacked, client.spare);
        if (client.pipelined) by.note_unhurried();
        if (client.answered) by.note_answer();
        if (client.confirms) {
          by.await_outcomes(1, Lag::kNone);
          by.note_outcome();
        }
      }
    };
    MonotonicMs batched = 0;
    for (const MonotonicMs end = now + time; now < end; ++now) {
      if (by.batches()) {
        ++batched;
        send(std::min(client.reads * client.messages_a_read, client.window));
        by.goes_on(now);
        continue;
      }
      for (int i = 0; i < client.reads; ++i) {
        send(client.messages_a_read);
        if (by.note_read(now, client.messages_a_read * client.message_bytes, client.drained)) break;
      }
    }
    return batched;
  }

  ReadPace pace{1};
  MonotonicMs now = 5000;
};

TEST_F(ReadPaceTest, AStreamIsBatchedNearlyAllTheTime) {
  EXPECT_GT(batched_of(10'000, {20, 7}, pace), 9700);
}

TEST_F(ReadPaceTest, TenThousandMessagesASecondNeverWait) {
  EXPECT_EQ(batched_of(10'000, {2, 5}, pace), 0);
}

TEST_F(ReadPaceTest, AClientThatWaitsForEachAnswerNeverWaitsHoweverFast) {
  EXPECT_EQ(batched_of(10'000, {50, 1, 1}, pace), 0);
  EXPECT_EQ(batched_of(10'000, {50, 2, 2}, pace), 0) << "a reply and its acknowledgement";
}

TEST_F(ReadPaceTest, AClientThatFillsItsWritesItselfNeverWaits) {
  EXPECT_EQ(batched_of(1000, {.reads = 5, .messages_a_read = 64, .message_bytes = 1024}, pace), 0);
}

TEST_F(ReadPaceTest, SlowAcknowledgementsWaitOnlyIfTheConsumerHasWorkAtHand) {
  EXPECT_EQ(batched_of(1000, {.reads = 8, .messages_a_read = 1, .unacked = 9}, pace), 0);
  EXPECT_GT(batched_of(1000, {.reads = 8, .messages_a_read = 1, .unacked = 499}, pace), 900);
}

TEST_F(ReadPaceTest, APublisherWithManyConfirmsInFlightIsBatchedAtALowerRate) {
  EXPECT_GT(batched_of(1000, {.reads = 5, .messages_a_read = 1, .pipelined = true}, pace), 900);
  EXPECT_EQ(pace.interval(), 1);
}

TEST_F(ReadPaceTest, ABurstOfUnconfirmedPublishesCountsUntilThePublisherWaitsForEachConfirm) {
  PacedClient client{.reads = 5, .messages_a_read = 1, .confirms = true};
  for (unsigned i = 0; i < ReadPace::kPipelined; ++i) pace.await_outcomes(1, Lag::kNone);
  for (unsigned i = 1; i < ReadPace::kPipelined; ++i) pace.note_outcome();
  EXPECT_GT(batched_of(1000, client, pace), 900);
  pace.note_outcome();
  pace.stop(now);
  EXPECT_EQ(batched_of(1000, client, pace), 0);
}

TEST_F(ReadPaceTest, ReadsShrinkWhileConsumersLagAndGrowBackByHalves) {
  for (const std::size_t expected : {16384, 8192, 4096, 4096}) {
    pace.note_lag(Lag::kSlow);
    EXPECT_EQ(pace.next_read_size(100'000), expected);
  }
  pace.note_lag(Lag::kQuick);
  EXPECT_EQ(pace.next_read_size(100'000), 2048U);
  EXPECT_EQ(pace.next_read_size(100'000), 4096U);
}

TEST_F(ReadPaceTest, AcksWaitLongerOnlyWhileThePrefetchLastsAndNothingIsAnswered) {
  PacedClient client{.reads = 20, .messages_a_read = 1, .unacked = 1, .spare = 400};
  batched_of(200, client, pace);
  EXPECT_EQ(pace.interval(), ReadPace::kLongIntervals);
  client.spare = 40;
  batched_of(1, client, pace);
  EXPECT_EQ(pace.interval(), 1);
  client.spare = 400;
  client.answered = true;
  batched_of(1, client, pace);
  EXPECT_EQ(pace.interval(), 1);
}

TEST_F(ReadPaceTest, APublisherThatTheBrokerReadsInSmallPiecesIsNoStream) {
  EXPECT_EQ(batched_of(1000, {.reads = 100, .messages_a_read = 7, .drained = false}, pace), 0);
}

TEST_F(ReadPaceTest, WithoutAnIntervalNobodyWaits) {
  ReadPace off(0);
  EXPECT_EQ(batched_of(1000, {20, 7}, off), 0);
}

TEST_F(ReadPaceTest, BatchingEndsSoonAfterTheStream) {
  batched_of(1000, {20, 7}, pace);
  ASSERT_TRUE(pace.batches());
  EXPECT_LE(batched_of(1000, {}, pace), ReadPace::kSlackMostMs + 1);
}

RC_GTEST_FIXTURE_PROP(ReadPaceTest, AClientWithASmallWindowIsBatchedForUnderTwoPercentOfTheTime,
                      ()) {
  const int window = *rc::gen::inRange(3, 30);
  const PacedClient client{*rc::gen::inRange(2, 10), window, window};
  batched_of(6000, client, pace);
  RC_ASSERT(batched_of(10'000, client, pace) < 200);
}

}  // namespace

}  // namespace leveret::server::read_pace_test
