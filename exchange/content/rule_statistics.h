#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>

#include "exchange/content/match_counter.h"
#include "protocol/base/clock.h"

namespace leveret::exchange {

// The number of messages that each binding of one router has taken, and the rates. A binding is
// identified by its ordinal. So it keeps its count when it is renewed, edited or restored by a
// rollback, and when its queue moves to another loop.
//
// Only the thread of the RouteBuilder may call these functions, except for count_message().
class RuleStatistics {
 public:
  // A rate is the average over the last one to two of these intervals.
  static constexpr MonotonicMs kSampleIntervalMs = 5000;

  struct Reading {
    std::uint64_t count = 0;
    double per_second = 0;
  };

  // The counter lives as long as the caller or a route snapshot holds it.
  std::shared_ptr<const MatchCounter> counter_for(std::int64_t ordinal);
  void count_message(bool is_matched, std::uint64_t evaluations) const {
    (is_matched ? matched_ : unmatched_).increment();
    evaluations_.increment(evaluations);
  }

  // Call it at least once per interval. Returns false if it is too early for the next sample.
  bool sample(MonotonicMs now);
  bool has(std::int64_t ordinal) const;
  // Returns zeros for an unknown ordinal.
  Reading read(std::int64_t ordinal, MonotonicMs now) const;
  // The messages that no binding has taken.
  Reading read_unmatched(MonotonicMs now) const;
  // The average over the period of a rate, or over all messages if that period had none.
  std::optional<double> evaluations_per_message() const;

 private:
  // The counts at the last two samples.
  struct Samples {
    std::uint64_t older = 0;
    std::uint64_t newer = 0;
  };
  struct Entry {
    std::weak_ptr<const MatchCounter> counter;
    Samples samples;
  };

  void forget_removed();
  Reading reading_of(const MatchCounter& counter, Samples samples, MonotonicMs now) const;

  MatchCounter::Pool pool_;
  const MatchCounter unmatched_ = pool_.take();
  const MatchCounter matched_ = pool_.take();
  const MatchCounter evaluations_ = pool_.take();
  Samples unmatched_samples_;
  Samples matched_samples_;
  Samples evaluation_samples_;
  std::unordered_map<std::int64_t, Entry> entries_;
  std::size_t forget_at_ = 0;  // The size of entries_ at which forget_removed() runs next.
  std::optional<MonotonicMs> older_at_;
  std::optional<MonotonicMs> newer_at_;
};

}  // namespace leveret::exchange
