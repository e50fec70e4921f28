#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

namespace leveret::exchange {

// Counts the messages for which the rules of one exchange stay below the work limit, but take
// milliseconds. Any thread; it takes no lock, so a count may miss a few.
class SlowRuleRecord {
 public:
  // A unit of work takes about a nanosecond.
  static constexpr std::uint64_t kWorkMin = 2'000'000;

  struct Summary {
    std::uint64_t messages = 0;
    std::uint64_t last_work = 0;
  };

  void note(std::uint64_t work) {
    const Time now = std::chrono::steady_clock::now();
    if (now - last_at_.exchange(now) > kRecent) messages_ = 0;
    ++messages_;
    last_work_ = work;
  }

  // Returns nothing for a few large messages, and a minute after the last one.
  std::optional<Summary> recent() const {
    constexpr std::uint64_t kMessagesMin = 10;
    if (messages_ < kMessagesMin || std::chrono::steady_clock::now() - last_at_.load() > kRecent)
      return std::nullopt;
    return Summary{messages_, last_work_};
  }

 private:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::minutes kRecent{1};

  std::atomic<Time> last_at_{};
  std::atomic<std::uint64_t> messages_{0};
  std::atomic<std::uint64_t> last_work_{0};
};

}  // namespace leveret::exchange
