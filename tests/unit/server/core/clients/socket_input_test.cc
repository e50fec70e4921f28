#include "server/core/clients/socket/socket_input.h"

#include <cstddef>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/server/core/clients/fake_transport.h"

namespace leveret::server::socket_input_test {
namespace {

struct SocketInputTest : testing::Test {
  SocketInput::Read read() { return input.read(transport, shared.data(), shared.size()); }

  SocketInput input;
  FakeTransport transport;
  std::vector<char> shared = std::vector<char>(SocketInput::kReadMost);
};

TEST_F(SocketInputTest, TheSocketStaysQuietOnlyWhileMuchOfARequestIsMissing) {
  for (const std::size_t missing : {0, 900, 50'000, 50'000, 900, 0, 9'000'000, 0})
    input.expect(transport, missing);
  EXPECT_EQ(transport.wake_ups_at, (std::vector<int>{50'000, 1, SocketInput::kReadMost, 1}));
}

TEST_F(SocketInputTest, AReadEndsSoonAfterAVeryLargeFrameAndTheRestIsReadWithoutAnEvent) {
  transport.input.resize(SocketInput::kReadMost);
  input.expect(transport, 130'000);
  const SocketInput::Read first = read();
  EXPECT_GT(first.bytes, 130'000U);
  EXPECT_LT(first.bytes, 135'000U);
  EXPECT_EQ(first.status, Transport::Status::kMore);
}

RC_GTEST_FIXTURE_PROP(SocketInputTest, AllFramesArriveHoweverShortTheReads, ()) {
  const auto frame = *rc::gen::inRange<std::size_t>(1, 100'000);
  transport.record = *rc::gen::inRange<std::size_t>(100, 20'000);
  for (int i = 0; transport.input.size() < 3 * frame; ++i) transport.input += std::to_string(i);
  transport.input.resize(3 * frame);
  const std::string sent = transport.input;
  std::string handled;
  while (!transport.input.empty()) {
    const std::string_view bytes = read().input;
    const std::size_t whole = bytes.size() / frame * frame;
    handled += bytes.substr(0, whole);
    input.keep(bytes.substr(whole));
  }
  RC_ASSERT(handled == sent);
  RC_ASSERT(input.kept().empty());
}

}  // namespace

}  // namespace leveret::server::socket_input_test
