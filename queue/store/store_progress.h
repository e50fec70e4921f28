#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "protocol/base/clock.h"

namespace leveret::queue::store {

// Says how far something slow has come, about once a second: "reading the journal: 62 % of 243
// MiB". Says nothing if it takes less than a second. One thread.
class StoreProgress {
 public:
  StoreProgress(std::string what, const Clock& clock, std::function<void(const std::string&)> say);

  // Bytes done and bytes to do; as often as one likes.
  void operator()(std::uint64_t done, std::uint64_t total);

 private:
  std::string what_;
  const Clock* clock_;
  std::function<void(const std::string&)> say_;
  MonotonicMs said_at_;
};

}  // namespace leveret::queue::store
