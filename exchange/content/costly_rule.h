#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"

namespace leveret::exchange {

// Remembers the last time that the rules of one router, or a filter of one stream, exceeded the
// work limit of a message. Any thread.
class CostlyRuleRecord {
 public:
  struct Event {
    std::string owner;  // the destination of the binding, or the consumer tag
    std::string rule;   // The first 200 bytes of the rule.
    MonotonicMs at = 0;
    std::uint64_t count = 0;  // The number of events so far.
  };

  // Records an event. Returns it if it should be logged, which is at most once in ten seconds.
  std::optional<Event> note(std::string_view owner, std::string_view rule, MonotonicMs now);
  // Returns nothing if the limit has never been exceeded.
  std::optional<Event> last() const;

 private:
  mutable Mutex mutex_;
  Event last_ LV_GUARDED_BY(mutex_);
  std::optional<MonotonicMs> logged_at_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::exchange
