#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "server/core/counters/series.h"

namespace leveret::server {

inline constexpr std::int64_t kTickMs = 5000;

// The current and past counts of one object. Times are milliseconds since 1970. A tick is such a
// time divided by kTickMs.
struct Trend {
  // Returns the value at `time`, or at the last sample before it.
  std::int64_t at(CountSelector selector, std::int64_t time) const {
    if (time >= now_ms) return selector.of(now);
    std::int64_t sum = 0;
    for (const auto& series : past) sum += selector.of(series->at(time / kTickMs));
    return sum;
  }
  // Returns the change per second. The period is at least `over_ms` and at most one tick longer,
  // but it does not reach back before the creation of the object.
  double rate(CountSelector selector, std::int64_t over_ms = kTickMs) const {
    constexpr std::int64_t kShortestMs = 500;
    const std::int64_t from = std::max((now_ms - over_ms) / kTickMs * kTickMs, started_ms);
    const auto change = static_cast<double>(selector.of(now) - at(selector, from));
    return change * 1000 /
           static_cast<double>(std::max(now_ms - std::max(from, created_ms), kShortestMs));
  }
  // Returns the change during the last minute. The period is exact to half a tick.
  std::int64_t last_minute(CountSelector selector) const {
    return selector.of(now) - at(selector, std::max(now_ms - 60'000 + kTickMs / 2, started_ms));
  }

  // Returns when the counts last changed, exact to a tick. The result is empty if they have changed
  // since the last sample.
  std::optional<std::int64_t> idle_since() const {
    if (now != (past.empty() ? Counts() : past.front()->last())) return std::nullopt;
    return std::max(created_ms, past.empty() ? 0 : past.front()->changed() * kTickMs);
  }

  Counts now;
  std::vector<std::shared_ptr<const Series>> past;  // the past value is the sum of these
  std::int64_t now_ms = 0;
  std::int64_t created_ms = 0;
  std::int64_t started_ms = 0;               // the time of the first sample
  std::span<const Series::Tier> tiers = {};  // the resolution of `past`
};

}  // namespace leveret::server
