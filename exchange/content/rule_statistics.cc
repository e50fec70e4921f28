#include "exchange/content/rule_statistics.h"

#include <algorithm>

namespace leveret::exchange {

std::shared_ptr<const MatchCounter> RuleStatistics::counter_for(std::int64_t ordinal) {
  if (entries_.size() >= forget_at_) forget_removed();
  Entry& entry = entries_[ordinal];
  if (auto known = entry.counter.lock()) return known;
  auto counter = std::make_shared<const MatchCounter>(pool_.take());
  entry = {counter, {}};
  return counter;
}

void RuleStatistics::forget_removed() {
  std::erase_if(entries_, [](const auto& entry) { return entry.second.counter.expired(); });
  forget_at_ = 2 * entries_.size() + 16;
}

bool RuleStatistics::sample(MonotonicMs now) {
  if (newer_at_ && now - *newer_at_ < kSampleIntervalMs) return false;
  const auto advance = [is_first = !newer_at_](const MatchCounter& counter, Samples* samples) {
    const std::uint64_t count = counter.total();
    *samples = {is_first ? count : samples->newer, count};
  };
  forget_removed();
  for (auto& [ordinal, entry] : entries_) {
    if (const auto counter = entry.counter.lock()) advance(*counter, &entry.samples);
  }
  advance(unmatched_, &unmatched_samples_);
  advance(matched_, &matched_samples_);
  advance(evaluations_, &evaluation_samples_);
  older_at_ = newer_at_.value_or(now);
  newer_at_ = now;
  return true;
}

bool RuleStatistics::has(std::int64_t ordinal) const {
  const auto at = entries_.find(ordinal);
  return at != entries_.end() && !at->second.counter.expired();
}

RuleStatistics::Reading RuleStatistics::read(std::int64_t ordinal, MonotonicMs now) const {
  const auto at = entries_.find(ordinal);
  const auto counter = at == entries_.end() ? nullptr : at->second.counter.lock();
  return counter ? reading_of(*counter, at->second.samples, now) : Reading();
}

RuleStatistics::Reading RuleStatistics::read_unmatched(MonotonicMs now) const {
  return reading_of(unmatched_, unmatched_samples_, now);
}

std::optional<double> RuleStatistics::evaluations_per_message() const {
  std::uint64_t messages = matched_.total() + unmatched_.total();
  std::uint64_t evaluations = evaluations_.total();
  if (messages == 0) return std::nullopt;
  const std::uint64_t earlier = matched_samples_.older + unmatched_samples_.older;
  if (messages > earlier) {
    messages -= earlier;
    evaluations -= evaluation_samples_.older;
  }
  return static_cast<double>(evaluations) / static_cast<double>(messages);
}

RuleStatistics::Reading RuleStatistics::reading_of(const MatchCounter& counter, Samples samples,
                                                   MonotonicMs now) const {
  const std::uint64_t count = counter.total();
  if (!older_at_) return {count, 0};
  // Right after the first sample, a single message would look like a high rate.
  const MonotonicMs elapsed_ms = std::max<MonotonicMs>(now - *older_at_, 1000);
  return {count,
          static_cast<double>(count - samples.older) * 1000 / static_cast<double>(elapsed_ms)};
}

}  // namespace leveret::exchange
