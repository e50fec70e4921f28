#include "server/core/queues/discards/discards.h"

#include <array>
#include <gtest/gtest.h>
#include <string>

#include "server/core/queues/discards/loss_register.h"
#include "server/core/queues/queue_identity.h"
#include "tests/sim/sim_clock.h"

namespace leveret::server::discards_test {
namespace {

TEST(Discards, DropsThatTheSettingsIntendAreNoLoss) {
  QueueIdentity queue;
  config::QueueSettings settings;
  const auto is_loss = [&](DiscardReason reason) {
    return !is_intended(queue, settings, {reason});
  };
  EXPECT_FALSE(is_loss(DiscardReason::kExpired)) << "the publisher has set the expiration";
  settings.message_ttl_ms = 0;
  EXPECT_FALSE(is_loss(DiscardReason::kExpired));
  settings.message_ttl_ms = 1000;
  EXPECT_TRUE(is_loss(DiscardReason::kExpired));
  queue.auto_delete = true;
  EXPECT_FALSE(is_loss(DiscardReason::kExpired));
  settings.max_length = 1;
  EXPECT_FALSE(is_loss(DiscardReason::kOverflow));
  EXPECT_FALSE(
      is_intended(queue, settings, {.reason = DiscardReason::kOverflow, .dead_letter = true}));
  settings.max_length = 2;
  EXPECT_TRUE(is_loss(DiscardReason::kOverflow));
  settings.expected_discards.set(index_of(DiscardReason::kOverflow));
  EXPECT_FALSE(is_loss(DiscardReason::kOverflow));
}

constexpr std::array kThreeExpired{Discard{DiscardReason::kExpired, 3}};

TEST(LossRegister, KeepsALossForADayAfterItLastHappened) {
  sim::SimClock clock;
  LossRegister losses(clock);
  const LossSite site{"/", "queue", "q"};
  for (int i = 0; i < 2; ++i) {
    losses.record(site, kThreeExpired);
    clock.advance(LossRegister::kKeptMs - 1);
  }
  EXPECT_EQ(losses.at(site).at(0).count, 6U);
  clock.advance(1);
  EXPECT_TRUE(losses.at(site).empty());
  EXPECT_TRUE(losses.all().empty());
  losses.record(site, kThreeExpired);
  EXPECT_EQ(losses.at(site).at(0).count, 3U);
  EXPECT_EQ(losses.lost(), 9U);
}

TEST(LossRegister, ForgetsTheOldestSitesAtItsLimitAndKeepsTheirTotals) {
  sim::SimClock clock;
  LossRegister losses(clock);
  for (std::size_t i = 0; i <= LossRegister::kSitesMax; ++i) {
    losses.record({"/", "queue", std::to_string(i)}, kThreeExpired);
    clock.advance(1);
  }
  EXPECT_LE(losses.all().size(), LossRegister::kSitesMax);
  EXPECT_TRUE(losses.at({"/", "queue", "0"}).empty());
  EXPECT_EQ(losses.at({"/", "queue", "1000"}).size(), 1U);
  EXPECT_EQ(losses.lost(), 3 * (LossRegister::kSitesMax + 1));
}

}  // namespace
}  // namespace leveret::server::discards_test
