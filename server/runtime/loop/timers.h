#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "protocol/base/clock.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

// Identifies one timer of one loop. The default value identifies none.
struct TimerId {
  MonotonicMs at = 0;
  std::uint64_t number = 0;

  explicit operator bool() const { return number != 0; }
  friend auto operator<=>(const TimerId&, const TimerId&) = default;
};

// Tasks that a loop runs at given times. Tasks with the same time run in the order of add().
class Timers {
 public:
  TimerId add(MonotonicMs at, Task task) {
    const TimerId id{at, ++last_number_};
    tasks_.emplace(id, std::move(task));
    return id;
  }
  void cancel(const TimerId& id) { tasks_.erase(id); }
  std::optional<MonotonicMs> next() const {
    return tasks_.empty() ? std::nullopt : std::optional(tasks_.begin()->first.at);
  }
  // Runs no more tasks than there are now, so that one which sets itself again cannot hold the
  // turn.
  void run_due(MonotonicMs now, Loop& loop) {
    for (std::size_t left = tasks_.size();
         left > 0 && !tasks_.empty() && tasks_.begin()->first.at <= now; --left) {
      const auto due = tasks_.extract(tasks_.begin());
      due.mapped()(loop);
    }
  }

 private:
  std::map<TimerId, Task> tasks_;
  std::uint64_t last_number_ = 0;
};

}  // namespace leveret::server
