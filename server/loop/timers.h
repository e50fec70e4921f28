#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "server/loop/mail.h"

namespace leveret::server {

// Tasks that a loop runs at given times.
class Timers {
 public:
  void add(MonotonicMs at, Task task) {
    heap_.push_back({at, std::move(task)});
    std::push_heap(heap_.begin(), heap_.end(), later);
  }
  std::optional<MonotonicMs> next() const {
    return heap_.empty() ? std::nullopt : std::optional(heap_.front().at);
  }
  // Runs no more tasks than there are now, so that one which sets itself again cannot hold the
  // turn.
  void run_due(MonotonicMs now, Loop& loop) {
    for (std::size_t left = heap_.size(); left > 0 && heap_.front().at <= now; --left) {
      std::pop_heap(heap_.begin(), heap_.end(), later);
      const Task due = std::move(heap_.back().task);
      heap_.pop_back();
      due(loop);
    }
  }

 private:
  struct Timer {
    MonotonicMs at;
    Task task;
  };
  static bool later(const Timer& a, const Timer& b) { return a.at > b.at; }

  std::vector<Timer> heap_;
};

}  // namespace leveret::server
