#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "protocol/base/clock.h"

namespace leveret::server {

// A rate that several threads draw on together: tokens a second, with up to a tenth of a second's
// worth (one token at least) saved up.
//
// Whoever wants tokens reserves them and is told from when on they are its own, so that tokens go
// to loops in the order in which these asked, and none of them starves. Of what was reserved, no
// more than rate * time + burst is usable at any time.
//
// Own synchronization: one atomic, touched once for a batch of tokens.
class TokenBucket {
 public:
  static constexpr MonotonicMs kBurstMs = 100;

  // rate: tokens a second. REQUIRES: rate > 0.
  explicit TokenBucket(std::int64_t rate);

  // When so many tokens may be used; not after `now`: at once. They are taken in any case.
  // REQUIRES: tokens > 0, now >= 0.
  MonotonicMs reserve(std::int64_t tokens, MonotonicMs now);

  std::int64_t rate() const { return rate_; }
  // How many to reserve at a time: ten milliseconds' worth.
  std::int64_t batch() const { return std::max<std::int64_t>(rate_ / 100, 1); }

 private:
  std::int64_t cost_ns(std::int64_t tokens) const;

  const std::int64_t rate_;
  const std::int64_t burst_ns_;
  // When the bucket would be full again if nobody asked any more.
  std::atomic<std::int64_t> full_at_ns_{0};
};

}  // namespace leveret::server
