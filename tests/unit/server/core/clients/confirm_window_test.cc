#include "server/core/clients/confirm_window.h"

#include <gtest/gtest.h>

namespace leveret::server {
namespace {

void publish_and_wait(ConfirmWindow& window, int messages, MonotonicMs now) {
  for (int i = 0; i < messages; ++i) window.note_publish(1);
  for (int i = 0; i < messages; ++i) window.note_outcome(now);
}

TEST(ConfirmWindow, APublisherThatWaitsForEachConfirmIsNeverPatient) {
  ConfirmWindow window;
  for (MonotonicMs now = 1000; now < 2000; ++now) {
    publish_and_wait(window, 1, now);
    ASSERT_FALSE(window.is_pipelined() || window.is_half_free() || window.has_paused(now + 1));
  }
}

TEST(ConfirmWindow, AnEarlierBurstIsForgotten) {
  ConfirmWindow window;
  publish_and_wait(window, 500, 1000);
  EXPECT_EQ(window.width(), 500U);
  for (int i = 0; i < ConfirmWindow::kAloneMax; ++i) publish_and_wait(window, 1, 1000);
  EXPECT_EQ(window.width(), 1U);
}

TEST(ConfirmWindow, WaitingForASlowDiskIsNoPause) {
  ConfirmWindow window;
  window.note_publish(1);
  EXPECT_FALSE(window.has_paused(2000));
  window.note_outcome(2000);
  EXPECT_FALSE(window.has_paused(2001));
  EXPECT_TRUE(window.has_paused(2000 + ConfirmWindow::kPauseMs));
}

}  // namespace
}  // namespace leveret::server
