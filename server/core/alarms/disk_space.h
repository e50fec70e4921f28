#pragma once

#include <chrono>
#include <cstdint>

namespace leveret::server {

// Whether a disk is low on space, and how soon to look again: so soon that nothing takes more than
// half of what is left above the limit in between.
class DiskSpaceWatch {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // Bytes that must be free; 0: any number will do.
  void set_limit(std::uint64_t bytes) { limit_ = bytes; }
  std::uint64_t limit() const { return limit_; }

  // Takes note of the bytes that are free now. The result is when to look again.
  std::chrono::milliseconds note(std::uint64_t free, TimePoint now);
  bool low() const { return low_; }

 private:
  std::uint64_t limit_ = 0;
  bool low_ = false;
  bool noted_ = false;  // the next two
  std::uint64_t free_ = 0;
  TimePoint at_;
  std::uint64_t fall_ = 0;  // bytes a millisecond, of late
};

}  // namespace leveret::server
