#include "server/core/rate_limits/token_bucket.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <thread>
#include <utility>
#include <vector>

#include "server/core/rate_limits/publish_account.h"
#include "server/core/rate_limits/publish_rates.h"

namespace leveret::server::token_bucket_test {
namespace {

constexpr MonotonicMs kStart = 1000000;

TEST(TokenBucket, GivesATenthOfASecondsWorthAtOnce) {
  TokenBucket bucket(1000);
  EXPECT_EQ(bucket.reserve(100, kStart), kStart);
  EXPECT_EQ(bucket.reserve(1, kStart), kStart + 1);
}

TEST(TokenBucket, GivesOneTokenAtOnceHoweverLowTheRate) {
  TokenBucket bucket(1);
  EXPECT_EQ(bucket.reserve(1, kStart), kStart);
  EXPECT_EQ(bucket.reserve(1, kStart), kStart + 1000);
}

TEST(TokenBucket, SavesUpNoMoreThanTheBurst) {
  TokenBucket bucket(1000);
  EXPECT_EQ(bucket.reserve(100, kStart), kStart);
  const MonotonicMs later = kStart + 3600000;
  EXPECT_EQ(bucket.reserve(100, later), later);
  EXPECT_EQ(bucket.reserve(1, later), later + 1);
}

TEST(TokenBucket, WhatIsLargerThanTheBurstHasToBeWaitedFor) {
  TokenBucket bucket(1000);
  EXPECT_EQ(bucket.reserve(5100, kStart), kStart + 5000);
}

TEST(TokenBucket, ADebtOfYearsIsNoOverflow) {
  TokenBucket bucket(1);
  for (int i = 0; i < 50; ++i) EXPECT_GT(bucket.reserve(INT64_MAX, kStart), kStart);
}

TEST(TokenBucket, ReservationsOfSeveralThreadsAddUp) {
  TokenBucket bucket(1000000);
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int n = 0; n < 10000; ++n) bucket.reserve(100, kStart);
    });
  }
  for (std::thread& thread : threads) thread.join();
  // Four millions came before, less the burst.
  EXPECT_EQ(bucket.reserve(1000, kStart), kStart + 4000 - TokenBucket::kBurstMs + 1);
}

RC_GTEST_PROP(TokenBucket, NeverGivesMoreThanRateTimesTimeAndBurst, ()) {
  const auto rate = *rc::gen::inRange<std::int64_t>(1, 3000000);
  TokenBucket bucket(rate);
  const auto steps = *rc::gen::container<std::vector<std::pair<int, int>>>(
      rc::gen::pair(rc::gen::inRange(0, 500), rc::gen::inRange(1, 5000)));
  const auto burst = std::max<long double>(static_cast<long double>(rate) / 10, 1);
  std::vector<std::pair<MonotonicMs, std::int64_t>> given;
  MonotonicMs now = kStart;
  MonotonicMs last = 0;
  std::int64_t total = 0;
  for (const auto& [wait, tokens] : steps) {
    now += wait;
    const MonotonicMs at = bucket.reserve(tokens, now);
    RC_ASSERT(at >= now);
    RC_ASSERT(at >= last);  // in the order of the calls
    last = at;
    total += tokens;
    given.emplace_back(at, tokens);
    // It never starves: what was asked for comes after the time it takes, counted from the start.
    RC_ASSERT(static_cast<long double>(at - now) <=
              static_cast<long double>(total) * 1000 / static_cast<long double>(rate) + 1 + 1e-3L);
  }
  // In any interval that begins with a reservation and ends with one.
  for (std::size_t i = 0; i < given.size(); ++i) {
    std::int64_t sum = 0;
    for (std::size_t j = i; j < given.size(); ++j) {
      sum += given[j].second;
      const auto ms = static_cast<long double>(given[j].first - given[i].first + 1);
      // The first may itself have been waited for.
      RC_ASSERT(static_cast<long double>(sum - given[i].second) <=
                static_cast<long double>(rate) * ms / 1000 + burst + 1e-3L);
    }
  }
}

TEST(RateLease, ADebtIsPaidBeforeAnythingPasses) {
  RateLease lease(std::make_shared<TokenBucket>(1000));
  ASSERT_TRUE(lease.ready(kStart));
  lease.charge(1100, kStart);  // a tenth is there at once, so the rest and one more take a second
  EXPECT_FALSE(lease.ready(kStart));
  const MonotonicMs at = lease.ready_at();
  EXPECT_GE(at, kStart + 1000);
  EXPECT_LE(at, kStart + 1002);
  EXPECT_FALSE(lease.ready(at - 1));
  EXPECT_TRUE(lease.ready(at));
}

TEST(RateLease, ADebtOnOneLoopCountsOnTheOther) {
  const auto bucket = std::make_shared<TokenBucket>(1000);
  RateLease one(bucket);
  RateLease other(bucket);
  ASSERT_TRUE(one.ready(kStart));
  one.charge(1100, kStart);
  EXPECT_FALSE(other.ready(kStart));
  EXPECT_GE(other.ready_at(), kStart + 1000);
}

TEST(RateLease, MessagesThatWereUnderWayAddToTheDebt) {
  RateLease lease(std::make_shared<TokenBucket>(1000));
  ASSERT_TRUE(lease.ready(kStart));
  lease.charge(1000, kStart);
  lease.charge(1000, kStart + 10);
  EXPECT_FALSE(lease.ready(kStart + 1500));
  EXPECT_GE(lease.ready_at(), kStart + 1900);
  EXPECT_TRUE(lease.ready(lease.ready_at()));
}

TEST(RateLease, ALoopWithMoreConnectionsThatWaitGetsMore) {
  const auto bucket = std::make_shared<TokenBucket>(1000);
  RateLease one(bucket);
  RateLease other(bucket);
  int passed_one = 0;
  int passed_other = 0;
  for (MonotonicMs now = kStart; now < kStart + 10000; ++now) {
    for (; one.ready(now, 1); ++passed_one) one.charge(1, now);
    for (; other.ready(now, 3); ++passed_other) other.charge(1, now);
  }
  EXPECT_GT(passed_other, 5 * passed_one / 2);
  EXPECT_LT(passed_other, 7 * passed_one / 2);
}

TEST(RateLease, LeasesOfTwoLoopsTakeTurns) {
  const auto bucket = std::make_shared<TokenBucket>(10);
  RateLease one(bucket);
  RateLease other(bucket);
  int passed_one = 0;
  int passed_other = 0;
  for (MonotonicMs now = kStart; now < kStart + 10000; ++now) {
    // The first always asks before the other.
    while (one.ready(now)) {
      one.charge(1, now);
      ++passed_one;
    }
    while (other.ready(now)) {
      other.charge(1, now);
      ++passed_other;
    }
  }
  EXPECT_NEAR(passed_one, 50, 2);
  EXPECT_NEAR(passed_other, 50, 2);
}

RC_GTEST_PROP(RateLease, PassesNoMoreThanTheRateAndNoLess, ()) {
  const auto rate = *rc::gen::inRange<std::int64_t>(1, 100000);
  const auto cost = *rc::gen::inRange<std::int64_t>(1, 2000);
  const auto step = *rc::gen::inRange<MonotonicMs>(1, 50);
  RateLease lease(std::make_shared<TokenBucket>(rate));
  std::int64_t charged = 0;
  const MonotonicMs end = kStart + 20000;
  for (MonotonicMs now = kStart; now < end; now += step) {
    while (lease.ready(now)) {
      lease.charge(cost, now);
      charged += cost;
    }
  }
  // The last message may make a debt.
  const std::int64_t burst = std::max<std::int64_t>(rate / 10, 1);
  RC_ASSERT(charged <= rate * 20 + burst + cost);
  // Late by the steps of the clock, and a batch is on its way.
  RC_ASSERT(charged >= rate * (20000 - 2 * step) / 1000 - rate / 50 - 2);
}

config::Definitions with_user(std::int64_t rate, std::int64_t bytes) {
  config::Definitions all;
  all.users.emplace_back().name = "u";
  all.users.back().limits.publish = {rate, bytes};
  return all;
}

TEST(PublishRates, HoldWhoHasALimitOnly) {
  EXPECT_TRUE(PublishRates(with_user(-1, -1), {}).users().empty());
  const PublishRates rates(with_user(-1, 5), {});
  EXPECT_EQ(rates.users().at("u").messages, nullptr);
  EXPECT_EQ(rates.users().at("u").bytes->rate(), 5);
}

TEST(PublishRates, AReloadKeepsTheBucketOfALimitThatStays) {
  const PublishRates before(with_user(7, 5), {});
  const PublishRates after(with_user(7, 6), before);
  EXPECT_EQ(after.users().at("u").messages, before.users().at("u").messages);
  EXPECT_NE(after.users().at("u").bytes, before.users().at("u").bytes);
}

}  // namespace
}  // namespace leveret::server::token_bucket_test
