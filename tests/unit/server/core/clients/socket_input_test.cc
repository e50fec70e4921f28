#include "server/core/clients/socket_input.h"

#include <cstddef>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/server/core/clients/fake_transport.h"

namespace leveret::server {
namespace {

constexpr SocketEvents::Event kNews{.id = {}, .readable = true};
constexpr SocketEvents::Event kAgain{.id = {}, .readable = true, .again = true};

struct SocketInputTest : testing::Test {
  SocketInput::Read read() { return input.read(transport, shared.data(), shared.size()); }

  SocketInput input;
  FakeTransport transport;
  std::vector<char> shared = std::vector<char>(SocketInput::kReadMost);
};

TEST_F(SocketInputTest, NewsThatNobodyWantedIsAskedForAgainOnce) {
  EXPECT_FALSE(input.take_event(kNews));
  EXPECT_TRUE(input.want());
  EXPECT_FALSE(input.want());
  EXPECT_FALSE(input.take_event(kNews)) << "two reads in one round";
  EXPECT_TRUE(input.take_event(kAgain));
}

TEST_F(SocketInputTest, ADrainedSocketWaitsForTheKernel) {
  transport.input = "abc";
  EXPECT_FALSE(input.want());
  ASSERT_TRUE(input.take_event(kNews));
  EXPECT_EQ(read().input, "abc");
  EXPECT_FALSE(input.want());
}

TEST_F(SocketInputTest, TheEndOfTheStreamIsReadWithoutAnotherEvent) {
  transport.input = "abc";
  input.want();
  ASSERT_TRUE(input.take_event({.id = {}, .readable = true, .hung_up = true}));
  read();
  EXPECT_TRUE(input.want());
}

TEST_F(SocketInputTest, ReadsShrinkWhileConsumersLagAndGrowBackByHalves) {
  transport.input.resize(SocketInput::kReadMost);
  for (const std::size_t expected : {16384, 8192, 4096, 4096}) {
    input.note_lag(Lag::kSlow);
    EXPECT_EQ(read().bytes, expected);
  }
  input.note_lag(Lag::kQuick);
  EXPECT_EQ(read().bytes, 2048U);
  EXPECT_EQ(read().bytes, 4096U);
}

TEST_F(SocketInputTest, TheSocketStaysQuietOnlyWhileMuchOfARequestIsMissing) {
  for (const std::size_t missing : {0, 900, 50'000, 50'000, 900, 0, 9'000'000, 0})
    input.expect(transport, missing);
  EXPECT_EQ(transport.wake_ups_at, (std::vector<int>{50'000, 1, SocketInput::kReadMost, 1}));
}

TEST_F(SocketInputTest, AReadEndsSoonAfterAVeryLargeFrameAndTheRestIsReadWithoutAnEvent) {
  transport.input.resize(SocketInput::kReadMost);
  input.expect(transport, 130'000);
  input.want();
  ASSERT_TRUE(input.take_event(kNews));
  const std::size_t bytes = read().bytes;
  EXPECT_GT(bytes, 130'000U);
  EXPECT_LT(bytes, 135'000U);
  EXPECT_TRUE(input.want());
}

RC_GTEST_FIXTURE_PROP(SocketInputTest, OneEventBringsAllFramesHoweverShortTheReads, ()) {
  const auto frame = *rc::gen::inRange<std::size_t>(1, 100'000);
  transport.record = *rc::gen::inRange<std::size_t>(100, 20'000);
  for (int i = 0; transport.input.size() < 3 * frame; ++i) transport.input += std::to_string(i);
  transport.input.resize(3 * frame);
  const std::string sent = transport.input;
  std::string handled;
  input.want();
  for (bool due = input.take_event(kNews); due; due = input.want() && input.take_event(kAgain)) {
    const std::string_view bytes = read().input;
    const std::size_t whole = bytes.size() / frame * frame;
    handled += bytes.substr(0, whole);
    input.keep(bytes.substr(whole));
  }
  RC_ASSERT(handled == sent);
  RC_ASSERT(input.kept().empty());
}

}  // namespace

}  // namespace leveret::server
