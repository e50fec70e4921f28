#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace leveret::queue {

// Where the memory for a page that is read back comes from.
enum class MemoryPool : std::uint8_t {
  kBudget,
  kOverdraft,  // one page that does not fit the budget
};

// Bytes that are set aside for messages to come, such as those of a page that is being read. Any
// thread.
class MemoryClaim {
 public:
  MemoryClaim(MemoryPool pool, std::uint64_t bytes) : pool_(pool), bytes_(bytes) {
    used(pool) += bytes;
  }
  MemoryClaim(const MemoryClaim&) = delete;
  MemoryClaim& operator=(const MemoryClaim&) = delete;
  ~MemoryClaim() { used(pool_) -= bytes_; }

  MemoryPool pool() const { return pool_; }
  // All claims of the process on a pool. The overdraft also counts the live messages that were read
  // with it; see Message::charge_to().
  static std::atomic<std::uint64_t>& used(MemoryPool pool) {
    return used_[static_cast<std::size_t>(pool)];
  }

 private:
  static inline std::array<std::atomic<std::uint64_t>, 2> used_{};
  const MemoryPool pool_;
  const std::uint64_t bytes_;
};

}  // namespace leveret::queue
