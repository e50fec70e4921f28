#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "protocol/base/mutex.h"

namespace leveret::server {

// Runs syncs for which no thread has to wait, one at a time. Requests that arrive during a sync
// share the next one. Any thread. A shared_ptr must own it, because a sync may end after stop().
class AsyncSync : public std::enable_shared_from_this<AsyncSync> {
 public:
  // Starts a sync of everything that was written, and calls `done` later, on any thread. Returns
  // false instead if everything is durable already.
  using Start = std::function<bool(std::function<void()> done)>;

  // `finished` is called once for each call of `start`, and before the next one.
  AsyncSync(Start start, std::function<void()> finished)
      : start_(std::move(start)), finished_(std::move(finished)) {}

  void request();
  // No callback runs after this has returned. No request may follow.
  void stop();

 private:
  void run();
  // True if more requests have arrived since the `covered` ones.
  bool finish(std::uint64_t covered);

  const Start start_;
  const std::function<void()> finished_;
  // The requests that no finished sync covers. The caller that raises this from 0 starts a sync.
  std::atomic<std::uint64_t> requests_{0};
  Mutex stop_mutex_;
  bool stopped_ LV_GUARDED_BY(stop_mutex_) = false;
};

}  // namespace leveret::server
