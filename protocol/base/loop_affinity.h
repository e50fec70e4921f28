#pragma once

#include <atomic>
#include <utility>

#include "protocol/base/assert.h"

namespace leveret {

// Says whose turn a thread is running. What has a home loop asserts by it that
// nobody else calls it. A simulation runs several loops on one thread and is checked all the same.
class LoopAffinity {
 public:
  // The calling thread is this loop for the length of a scope.
  class Running {
   public:
    explicit Running(LoopAffinity& loop) : loop_(loop), before_(std::exchange(current_, &loop)) {
      LEVERET_ASSERT(!loop_.running_.exchange(true));
    }
    Running(const Running&) = delete;
    Running& operator=(const Running&) = delete;
    ~Running() {
      loop_.running_ = false;
      current_ = before_;
    }

   private:
    LoopAffinity& loop_;
    const LoopAffinity* before_;
  };

  // Aborts unless the caller is this loop, or is no loop and sets up one that does not run.
  void assert_here() const {
    if (current_ != this) [[unlikely]]
      assert_idle();
  }

 private:
  [[gnu::noinline, gnu::cold]] void assert_idle() const {
    const bool on_home_loop = current_ == nullptr && !running_;
    LEVERET_ASSERT(on_home_loop);
  }

  static inline thread_local constinit const LoopAffinity* current_ = nullptr;
  std::atomic<bool> running_{false};
};

}  // namespace leveret
