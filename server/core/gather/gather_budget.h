#pragma once

#include <atomic>
#include <cstdint>

namespace leveret::server {

struct GatherLimits {
  std::uint64_t gathers = 0;       // open on all event loops together
  std::uint64_t bytes = 0;         // that those gathers hold
  std::uint64_t answer_bytes = 0;  // in the body of one answer that is an array
};

// What the gathers of all event loops use together. Any thread.
struct GatherUsage {
  std::atomic<std::uint64_t> gathers{0};
  std::atomic<std::uint64_t> bytes{0};
};

// The part of a GatherUsage that one gather accounts for, until this object is destroyed. The usage
// must outlive it.
class GatherCharge {
 public:
  explicit GatherCharge(GatherUsage& usage)
      : usage_(usage), ordinal_(usage.gathers.fetch_add(1, std::memory_order_relaxed) + 1) {}
  GatherCharge(const GatherCharge&) = delete;
  GatherCharge& operator=(const GatherCharge&) = delete;
  ~GatherCharge() {
    usage_.gathers.fetch_sub(1, std::memory_order_relaxed);
    usage_.bytes.fetch_sub(bytes_, std::memory_order_relaxed);
  }

  // The number of gathers at the time of construction, including this one.
  std::uint64_t ordinal() const { return ordinal_; }
  // Changes the bytes of this gather. Returns false if they grow and the total exceeds `total_max`.
  // They are charged in any case.
  bool set_bytes(std::uint64_t bytes, std::uint64_t total_max) {
    if (bytes == bytes_) return true;
    const bool shrinks = bytes < bytes_;
    const std::uint64_t change = bytes - bytes_;  // wraps around if they shrink
    bytes_ = bytes;
    return usage_.bytes.fetch_add(change, std::memory_order_relaxed) + change <= total_max ||
           shrinks;
  }

 private:
  GatherUsage& usage_;
  const std::uint64_t ordinal_;
  std::uint64_t bytes_ = 0;
};

}  // namespace leveret::server
