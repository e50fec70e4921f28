#include "server/frontends/amqp/publish_gate.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/frame_encoder.h"
#include "protocol/methods.h"
#include "server/runtime/loop/loop.h"
#include "tests/sim/sim_clock.h"

namespace leveret::server::publish_gate_test {
namespace {

using Verdict = PublishThrottle::Verdict;
using Notice = PublishThrottle::Notice;

struct PublishGateTest : testing::Test {
  template <typename Method = protocol::BasicPublish>
  Verdict method(GateChannel channel = GateChannel::kReady) {
    Buffer frame;
    protocol::write_method(frame, ChannelId(1), Method{});
    return admit_frame(gate, frame.view(), channel);
  }
  Verdict header(std::uint64_t body_size) {
    Buffer frame;
    protocol::write_content_header(frame, ChannelId(1), body_size, std::string_view("\0\0", 2));
    return admit_frame(gate, frame.view(), GateChannel::kInContent);
  }
  Verdict body_of_64k() {
    Buffer frame;
    protocol::write_body(frame, ChannelId(1), std::string(65536, 'x'), 131072);
    return admit_frame(gate, frame.view(), GateChannel::kInContent);
  }

  PublishThrottle gate{ConnectionId(5)};
};

TEST_F(PublishGateTest, AnAlarmHoldsPublishesAndNothingElse) {
  EXPECT_FALSE(gate.watches());
  gate.set_alarm(true);
  EXPECT_TRUE(gate.watches());
  EXPECT_EQ(method<protocol::BasicAck>(), Verdict::kPass);
  EXPECT_EQ(method(GateChannel::kClosed), Verdict::kPass);
  EXPECT_EQ(method(), Verdict::kHeld);
  EXPECT_TRUE(gate.holds());
  gate.set_alarm(false);
  EXPECT_EQ(method(), Verdict::kPass);
}

TEST_F(PublishGateTest, OnlyAPublisherHearsOfAnAlarmAndOfItsEndOnceEach) {
  gate.set_alarm(true);
  EXPECT_EQ(gate.take_notice(), Notice::kNone);
  method();
  EXPECT_EQ(gate.take_notice(), Notice::kBlocked);
  method();
  EXPECT_EQ(gate.take_notice(), Notice::kNone);
  gate.set_alarm(false);
  EXPECT_EQ(gate.take_notice(), Notice::kUnblocked);
  EXPECT_EQ(gate.take_notice(), Notice::kNone);
}

TEST_F(PublishGateTest, AMessageThatWasBegunComesInSlowlyBeyondAMebibyte) {
  gate.set_alarm(true);
  EXPECT_EQ(header((1 << 20) + 1), Verdict::kHeld);
  EXPECT_EQ(header(1 << 20), Verdict::kPass);
  for (int i = 0; i < 16; ++i) EXPECT_EQ(body_of_64k(), Verdict::kPass);
  EXPECT_EQ(body_of_64k(), Verdict::kHeld);
  EXPECT_TRUE(gate.tick());
  EXPECT_EQ(body_of_64k(), Verdict::kPass);
  EXPECT_EQ(body_of_64k(), Verdict::kHeld);
}

TEST_F(PublishGateTest, APublisherOverItsRateJoinsTheLineOnceAndGoesOnWhenCalled) {
  sim::SimClock clock;
  const Loops loops(1, clock);
  std::vector<Verdict> when_called;
  const auto account = std::make_shared<PublishAccount>(
      loops.at(0), "user 'app'", PublishBuckets{nullptr, std::make_shared<TokenBucket>(1000)},
      [&](ConnectionId) {
        gate.tokens_back();
        when_called.push_back(method());
      });
  gate.set_accounts(account.get(), nullptr);
  gate.count(5000);
  EXPECT_EQ(method(), Verdict::kSlowed);
  EXPECT_EQ(method(), Verdict::kHeld);
  EXPECT_EQ(gate.take_notice(), Notice::kNone);
  clock.advance(3000);
  loops.at(0).run_turn();
  EXPECT_TRUE(when_called.empty());
  clock.advance(3000);
  loops.at(0).run_turn();
  EXPECT_EQ(when_called, std::vector{Verdict::kPass});
}

}  // namespace

}  // namespace leveret::server::publish_gate_test
