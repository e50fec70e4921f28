#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "server/core/counters/counts.h"

namespace leveret::server {

// How some counts came to be what they are. Time is in ticks. Only changes are kept, and of older
// ones fewer, so what lies idle costs one sample and nothing costs more than its tiers allow.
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
  // Exact at the multiples of a tier's step within its span; between them an earlier state. Before
  // the first sample all is 0.
  const Counts& at(std::int64_t tick) const;
  const Counts& last() const { return at(INT64_MAX); }
  // The tick of the last change; 0: there was none.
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
