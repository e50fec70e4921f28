#include "server/core/clients/socket/client_output.h"

#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/unit/server/core/clients/fake_transport.h"

namespace leveret::server::client_output_test {
namespace {

struct ClientOutputTest : testing::Test {
  void add(std::size_t bytes) {
    output.buffer().append(std::string(bytes, 'x'));
    if (output.passes_limit()) output.review_limit();
  }
  ClientOutput::Drained write(std::size_t bytes) {
    transport.takes = bytes;
    output.write(transport);
    return output.drained();
  }
  std::vector<std::uint64_t> credits() {
    std::vector<std::uint64_t> paid;
    output.pay_credits([&paid](const CreditMail& credit) { paid.push_back(credit.bytes); });
    return paid;
  }

  ClientOutput output{100};
  FakeTransport transport;
};

TEST_F(ClientOutputTest, ConsumersPauseBeyondTheLimitAndResumeOnceAtHalfOfIt) {
  add(100);
  EXPECT_FALSE(output.is_full());
  add(1);
  ASSERT_TRUE(output.is_full());
  output.remember_paused({}, ConsumerId(7));
  EXPECT_TRUE(write(50).consumers.empty());
  EXPECT_EQ(write(1).consumers, (ClientOutput::Paused{{QueueId{}, ConsumerId(7)}}));
  EXPECT_FALSE(output.is_full());
  EXPECT_TRUE(write(50).consumers.empty());
}

TEST_F(ClientOutputTest, RequestsWaitBehindFourLimitsOfReplies) {
  add(400);
  EXPECT_FALSE(output.holds_request());
  add(2);
  EXPECT_TRUE(output.holds_request());
  EXPECT_FALSE(write(1).requests);
  EXPECT_TRUE(write(1).requests);
  EXPECT_FALSE(write(1).requests);
}

TEST_F(ClientOutputTest, OnlyABusyConnectionKeepsALargeBuffer) {
  const auto keeps_buffer_after = [this](int bursts) {
    for (int i = 0; i < bursts; ++i) {
      add(30'000);
      write(30'000);
    }
    write(0);
    return output.buffer().capacity() > 0;
  };
  EXPECT_FALSE(keeps_buffer_after(1));
  EXPECT_TRUE(keeps_buffer_after(30));
  output.tick();
  EXPECT_FALSE(keeps_buffer_after(1));
}

TEST_F(ClientOutputTest, DeliveriesHoldNoRequest) {
  add(10'000);
  output.note_unasked(0);
  EXPECT_FALSE(output.holds_request());
}

TEST_F(ClientOutputTest, CreditIsAddedUpAndPaidOnlyWhenThereIsRoom) {
  add(101);
  output.defer_credit({{}, ConsumerId(1), 10});
  output.defer_credit({{}, ConsumerId(1), 20});
  output.defer_credit({{}, ConsumerId(2), 5});
  EXPECT_TRUE(credits().empty());
  write(101);
  EXPECT_EQ(credits(), (std::vector<std::uint64_t>{30, 5}));
  EXPECT_TRUE(credits().empty());
}

TEST_F(ClientOutputTest, WhatTheSocketDoesNotTakeWaitsForItsEvent) {
  add(10);
  EXPECT_FALSE(output.note_writable());
  write(9);
  EXPECT_TRUE(output.waits_for_socket());
  EXPECT_TRUE(output.note_writable());
  write(1);
  EXPECT_FALSE(output.waits_for_socket());
}

}  // namespace

}  // namespace leveret::server::client_output_test
