#pragma once

#include <memory>
#include <utility>

#include "protocol/base/mutex.h"

namespace leveret::server {

// An immutable value that one thread replaces and others read. Not for the way of a message.
template <typename Value>
class Latest {
 public:
  std::shared_ptr<const Value> get() const {
    const Lock lock(mutex_);
    return value_;
  }
  void set(Value value) {
    auto other = std::make_shared<const Value>(std::move(value));
    const Lock lock(mutex_);
    value_.swap(other);
  }

 private:
  mutable Mutex mutex_;
  std::shared_ptr<const Value> value_ LV_GUARDED_BY(mutex_) = std::make_shared<Value>();
};

}  // namespace leveret::server
