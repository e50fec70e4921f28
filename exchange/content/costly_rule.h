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
    std::string rule;   // its first 200 bytes
    MonotonicMs at = 0;
    std::uint64_t count = 0;  // of all events so far
  };

  // Returns the event if it is to be logged, which is once in ten seconds.
  std::optional<Event> note(std::string_view owner, std::string_view rule, MonotonicMs now);
  // Empty: it has never happened.
  std::optional<Event> last() const;

 private:
  mutable Mutex mutex_;
  Event last_ LV_GUARDED_BY(mutex_);
  std::optional<MonotonicMs> logged_at_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::exchange
