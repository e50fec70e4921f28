#include "server/runtime/loop/socket_events.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <gtest/gtest.h>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

namespace leveret::server {
namespace {

constexpr int kSoonMs = 10000;

class SocketEventsTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends_.data()), 0);
    ASSERT_TRUE(events_.watch(ends_[0], kId));
    // That it can be written to.
    EXPECT_EQ(told(0), "w");
  }
  ~SocketEventsTest() override {
    for (const int end : ends_) ::close(end);
  }
  void send(std::string_view bytes) {
    ASSERT_EQ(::write(ends_[1], bytes.data(), bytes.size()), static_cast<ssize_t>(bytes.size()));
  }
  // "r", "w" and "h" of all events.
  std::string told(int timeout_ms) {
    events_.wait(timeout_ms);
    return left();
  }
  std::string left() {
    std::string text;
    while (const SocketEvents::Event* event = events_.next()) {
      EXPECT_EQ(event->id, kId);
      if (event->readable) text += 'r';
      if (event->writable) text += 'w';
      if (event->hung_up) text += 'h';
    }
    return text;
  }

  static constexpr ConnectionId kId{7};
  SocketEvents events_;
  std::array<int, 2> ends_{-1, -1};
};

TEST_F(SocketEventsTest, WhatComesIsToldOnce) {
  send("a");
  EXPECT_EQ(told(kSoonMs), "rw");
  EXPECT_EQ(told(0), "");
  send("b");
  EXPECT_TRUE(events_.look());
  EXPECT_EQ(left(), "rw");
}

TEST_F(SocketEventsTest, ASocketThatWasNotReadToItsEndIsToldAgainInTheNextTurn) {
  events_.again(kId);
  EXPECT_FALSE(events_.look());
  EXPECT_EQ(told(kSoonMs), "r");
  EXPECT_EQ(told(0), "");
}

TEST_F(SocketEventsTest, TheEndIsTold) {
  send("last");
  ::close(std::exchange(ends_[1], -1));
  EXPECT_EQ(told(kSoonMs), "rwh");
}

TEST_F(SocketEventsTest, NothingIsToldOfWhatIsForgotten) {
  events_.forget(ends_[0]);
  send("a");
  EXPECT_EQ(told(0), "");
  // But a new home learns what was there before.
  SocketEvents other;
  other.watch(ends_[0], kId);
  other.wait(kSoonMs);
  ASSERT_NE(other.next(), nullptr);
}

TEST_F(SocketEventsTest, AWakeIsNotLostWhereverTheLoopIs) {
  events_.wake();
  EXPECT_EQ(told(kSoonMs), "");
  std::atomic<int> asked{0};
  std::atomic<int> done{0};
  constexpr int kTimes = 20000;
  std::thread waker([&] {
    for (int i = 1; i <= kTimes; ++i) {
      asked = i;
      events_.wake();
      while (done < i) std::this_thread::yield();
    }
  });
  std::chrono::steady_clock::duration longest{0};
  while (done < kTimes) {
    const auto begin = std::chrono::steady_clock::now();
    events_.wait(kSoonMs);
    longest = std::max(longest, std::chrono::steady_clock::now() - begin);
    done = asked.load();
  }
  waker.join();
  // One that is lost would cost the whole time-out.
  EXPECT_LT(longest, std::chrono::milliseconds(kSoonMs));
}

}  // namespace
}  // namespace leveret::server
