#pragma once

#include <cstdint>

namespace leveret::config::rule {

// What all rules together may spend on one message. Work is counted, not timed, so a message has
// the same outcome on every machine. One unit stands for about a nanosecond of an optimised build.
// Only LinearRegex reads a clock, because RE2 does not report its steps.
inline constexpr std::uint64_t kMessageWorkMax = 50'000'000;
// The work for each value of a field with [*]. The values are kept until the next message, so this
// also limits their memory.
inline constexpr std::uint64_t kElementWork = 64;

// Counts the work that rules do for one message. Most steps are charged when they are done, so the
// limit can be passed by one step, which reads the message at most once.
class WorkBudget {
 public:
  explicit WorkBudget(std::uint64_t limit = kMessageWorkMax) : limit_(limit) {}

  // Returns false if the budget is exceeded. The caller must then stop, and its result is invalid.
  bool spend(std::uint64_t units) {
    spent_ += units;
    return !exceeded();
  }
  bool exceeded() const { return spent_ > limit_; }
  std::uint64_t spent() const { return spent_; }
  std::uint64_t left() const { return exceeded() ? 0 : limit_ - spent_; }

 private:
  std::uint64_t limit_;
  std::uint64_t spent_ = 0;
};

}  // namespace leveret::config::rule
