#include "server/core/rate_limits/token_bucket.h"

#include <cmath>

namespace leveret::server {
namespace {

constexpr std::int64_t kNsPerMs = 1000000;
constexpr long double kNsPerSecond = 1e9L;
// Three years; keeps sums of a few of them inside 64 bits.
constexpr long double kCostMaxNs = 1e17L;

}  // namespace

TokenBucket::TokenBucket(std::int64_t rate)
    : rate_(rate), burst_ns_(std::max(kBurstMs * kNsPerMs, cost_ns(1))) {}

std::int64_t TokenBucket::cost_ns(std::int64_t tokens) const {
  // Rounded up, so that rounding never makes the rate higher.
  const long double cost =
      std::ceil(static_cast<long double>(tokens) * kNsPerSecond / static_cast<long double>(rate_));
  return static_cast<std::int64_t>(std::min(cost, kCostMaxNs));
}

MonotonicMs TokenBucket::reserve(std::int64_t tokens, MonotonicMs now) {
  const std::int64_t cost = cost_ns(tokens);
  const std::int64_t now_ns = now * kNsPerMs;
  std::int64_t before = full_at_ns_.load(std::memory_order_relaxed);
  std::int64_t after = 0;
  do {
    after = std::max(before, now_ns) + cost;
  } while (!full_at_ns_.compare_exchange_weak(before, after, std::memory_order_relaxed));
  const std::int64_t usable_ns = after - burst_ns_;
  return usable_ns <= now_ns ? now : (usable_ns + kNsPerMs - 1) / kNsPerMs;
}

}  // namespace leveret::server
