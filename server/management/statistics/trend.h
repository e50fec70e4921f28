#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "server/core/counters/series.h"

namespace leveret::server {

inline constexpr std::int64_t kTickMs = 5000;

// Some counts, now and before. Times are milliseconds since 1970; a tick is such a time / kTickMs.
struct Trend {
  // As it was then, or at the sample before.
  std::int64_t at(Figure figure, std::int64_t time) const {
    if (time >= now_ms) return figure.of(now);
    std::int64_t sum = 0;
    for (const auto& series : past) sum += figure.of(series->at(time / kTickMs));
    return sum;
  }
  // Change a second, over at least that time and at most a tick more; less if it is younger.
  double rate(Figure figure, std::int64_t over_ms = kTickMs) const {
    constexpr std::int64_t kShortestMs = 500;
    const std::int64_t from = std::max((now_ms - over_ms) / kTickMs * kTickMs, started_ms);
    const auto change = static_cast<double>(figure.of(now) - at(figure, from));
    return change * 1000 /
           static_cast<double>(std::max(now_ms - std::max(from, born_ms), kShortestMs));
  }
  // By how much it has changed in the last minute, to half a tick.
  std::int64_t last_minute(Figure figure) const {
    return figure.of(now) - at(figure, std::max(now_ms - 60'000 + kTickMs / 2, started_ms));
  }

  // When it last changed, to a tick. Empty: since the last sample.
  std::optional<std::int64_t> idle_since() const {
    if (now != (past.empty() ? Counts() : past.front()->last())) return std::nullopt;
    return std::max(born_ms, past.empty() ? 0 : past.front()->changed() * kTickMs);
  }

  Counts now;
  std::vector<std::shared_ptr<const Series>> past;  // they add up
  std::int64_t now_ms = 0;
  std::int64_t born_ms = 0;
  std::int64_t started_ms = 0;               // of the first sample
  std::span<const Series::Tier> tiers = {};  // in which the past is kept
};

}  // namespace leveret::server
