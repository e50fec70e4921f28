#include "server/runtime/loop/socket.h"

#include <array>
#include <chrono>
#include <future>
#include <gtest/gtest.h>
#include <memory>
#include <stdexcept>
#include <string>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include "protocol/base/thread.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/reactor.h"
#include "server/runtime/loop/system_clock.h"
#include "server/runtime/loop/workers.h"
#include "server/runtime/process/logging.h"

namespace leveret::server::socket_test {
namespace {

struct SocketTest : testing::Test {
  void SetUp() override {
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    socket.reset(ends[0]);
    peer.reset(ends[1]);
    watch(0);
  }
  void watch(std::uint16_t loop) {
    socket.watch(loops.at(loop),
                 [this](Socket::Ready what) { seen += what == Socket::Ready::kInput ? 'i' : 'o'; });
  }
  void send() const { ASSERT_EQ(::write(peer.descriptor(), "a", 1), 1); }
  // The events of one loop iteration.
  std::string events(std::uint16_t loop = 0) {
    Reactor& reactor = loops.at(loop).reactor();
    for (bool more = reactor.wait(0); more;) more = reactor.poll();
    return std::exchange(seen, "");
  }

  SystemClock clock;
  Loops loops{1, clock};
  Socket socket, peer;
  std::string seen;
};

TEST_F(SocketTest, InputIsReportedOnceForEachWaitEvenIfItCameEarlier) {
  EXPECT_EQ(events(), "");
  send();
  EXPECT_EQ(events(), "i");
  send();
  EXPECT_EQ(events(), "");
  socket.await_input();
  socket.await_input();
  EXPECT_EQ(events(), "i");
}

TEST_F(SocketTest, ReadAgainIsReportedOnceInTheNextIteration) {
  socket.read_again();
  socket.read_again();
  EXPECT_FALSE(loops.at(0).reactor().poll());
  EXPECT_EQ(events(), "i");
  EXPECT_EQ(events(), "");
}

TEST_F(SocketTest, AnOutputEventLeavesTheWaitForInputPending) {
  socket.await_output();
  EXPECT_EQ(events(), "o");
  send();
  EXPECT_EQ(events(), "i");
}

TEST_F(SocketTest, MutedInputDoesNotWakeTheLoopAndIsReportedLater) {
  socket.await_output();
  socket.mute();
  EXPECT_EQ(events(), "o");
  socket.await_input();
  send();
  EXPECT_FALSE(loops.at(0).reactor().poll());
  socket.unmute();
  EXPECT_EQ(events(), "i");
}

TEST_F(SocketTest, OnlyTheNewLoopReportsASocketThatHasMoved) {
  send();
  socket.read_again();
  socket.unwatch();
  watch(1);
  EXPECT_EQ(events(0), "");
  EXPECT_EQ(events(1), "i");
}

TEST_F(SocketTest, TheEndOfTheStreamIsVisibleBehindUnreadInput) {
  EXPECT_EQ(socket.state(), Socket::State::kQuiet);
  send();
  EXPECT_EQ(socket.state(), Socket::State::kHasInput);
  ::shutdown(peer.descriptor(), SHUT_WR);
  EXPECT_EQ(socket.state(), Socket::State::kClosedByPeer);
  EXPECT_EQ(socket.unread_bytes(), 1);
  peer.reset();
  EXPECT_EQ(socket.state(), Socket::State::kBroken);
}

TEST(LoopThread, NoWakeUpIsLost) {
  const SystemClock clock;
  const Loops loops(0, clock);
  Loop& loop = loops.control();
  loop.start("test");
  for (int i = 0; i < 5000 && !HasFailure(); ++i) {
    const auto ran = std::make_shared<std::promise<void>>();
    const std::future<void> done = ran->get_future();
    loop.post([ran](Loop&) { ran->set_value(); });
    EXPECT_EQ(done.wait_for(std::chrono::seconds(30)), std::future_status::ready);
  }
  loop.stop();
}

TEST(WorkerThread, GoesOnAfterAJobHasThrown) {
  std::promise<void> ran;
  const std::future<void> done = ran.get_future();
  Workers workers("test", 1);
  workers.post([] { throw std::runtime_error("expected by this test"); });
  workers.post([&ran] { ran.set_value(); });
  EXPECT_EQ(done.wait_for(std::chrono::seconds(30)), std::future_status::ready);
}

TEST(ThreadDeathTest, AnEscapingExceptionIsLoggedWithItsThread) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto fail = [] {
    ::dup2(STDERR_FILENO, STDOUT_FILENO);
    start_logging();
    start_thread("doomed", [] { throw std::runtime_error("the reason"); }).join();
  };
  EXPECT_DEATH(fail(), "critical.*'doomed'.*the reason");
}

}  // namespace

}  // namespace leveret::server::socket_test
