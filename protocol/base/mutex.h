#pragma once

#include <mutex>

#include "protocol/base/thread_annotations.h"

namespace leveret {

// A std::mutex that Clang's analysis can follow, which that of libstdc++ is not.
class LV_ANALYSIS(capability("mutex")) Mutex {
 public:
  // True: the caller has it, and gives it to a Lock with std::adopt_lock.
  bool try_lock() LV_ANALYSIS(try_acquire_capability(true)) { return mutex_.try_lock(); }

 private:
  friend class Lock;
  std::mutex mutex_;
};

// Holds a Mutex for a scope.
class LV_ANALYSIS(scoped_lockable) Lock {
 public:
  explicit Lock(Mutex& mutex) LV_ANALYSIS(acquire_capability(mutex)) : lock_(mutex.mutex_) {}
  Lock(Mutex& mutex, std::adopt_lock_t adopt) LV_REQUIRES(mutex) : lock_(mutex.mutex_, adopt) {}
  ~Lock() LV_ANALYSIS(release_capability()) = default;

  void unlock() LV_ANALYSIS(release_capability()) { lock_.unlock(); }
  void lock() LV_ANALYSIS(acquire_capability()) { lock_.lock(); }
  // For a std::condition_variable, whose predicate says LV_REQUIRES itself.
  std::unique_lock<std::mutex>& native() { return lock_; }

 private:
  std::unique_lock<std::mutex> lock_;
};

}  // namespace leveret
