#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "server/core/counters/counts.h"

namespace leveret::server {

// A time series of counts, with time in ticks. Only changes are stored, and older ones at a lower
// resolution. An idle object costs one sample, and the tiers bound the cost of a busy one.
class Series {
 public:
  // One sample in `step` ticks for the last `span` ticks. Each step is a multiple of the one
  // before.
  struct Tier {
    std::int64_t step;
    std::int64_t span;
  };

  // REQUIRES: `tick` is later than all before. `tiers`: finest first.
  void add(std::int64_t tick, const Counts& counts, std::span<const Tier> tiers);
  // Returns the counts at `tick`. They are exact at the multiples of a tier's step within its span.
  // Between those ticks the result may be an earlier state. Before the first sample all counts are
  // 0.
  const Counts& at(std::int64_t tick) const;
  const Counts& last() const { return at(INT64_MAX); }
  // Returns the tick of the last change, or 0 if there was none.
  std::int64_t changed() const { return samples_.empty() ? 0 : samples_.back().tick; }
  std::size_t size() const { return samples_.size(); }

 private:
  struct Sample {
    std::int64_t tick = 0;
    Counts counts;
  };

  std::vector<Sample> samples_;
};

}  // namespace leveret::server
