#pragma once

#include <algorithm>
#include <optional>

#include "protocol/base/clock.h"

namespace leveret::server {

// How long one caller has asked the auth service without an answer, and when it asks again. Used by
// one thread at a time.
class ServiceOutage {
 public:
  // A request that was sent at `asked_at` has had no answer.
  void note_failure(MonotonicMs asked_at) { since_ = since_.value_or(asked_at); }
  void reset() { since_.reset(); }

  MonotonicMs duration_ms(MonotonicMs now) const { return now - since_.value_or(now); }
  // The delay grows with the outage, so that many waiting clients do not overload the service.
  MonotonicMs retry_delay_ms(MonotonicMs now) const {
    return std::clamp(duration_ms(now) / 4, kDelayMinMs, kDelayMaxMs);
  }

 private:
  static constexpr MonotonicMs kDelayMinMs = 500;
  static constexpr MonotonicMs kDelayMaxMs = 10'000;

  std::optional<MonotonicMs> since_;
};

}  // namespace leveret::server
