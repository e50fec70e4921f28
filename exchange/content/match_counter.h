#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace leveret::exchange {

// A counter that all event loops increment without writing to the same cache line. Eight counters
// share a block, and the block has one cache line for each core. Any thread may use a counter.
class MatchCounter {
  static constexpr std::size_t kPerBlock = 8;
  struct alignas(64) Line {
    std::array<std::atomic<std::uint64_t>, kPerBlock> counts{};
  };
  using Block = std::vector<Line>;

 public:
  // Hands out new counters. A block is freed with its last counter. For use by one thread.
  class Pool {
   public:
    MatchCounter take();

   private:
    std::shared_ptr<Block> block_;
    std::size_t used_ = kPerBlock;
  };

  void increment(std::uint64_t by = 1) const;
  std::uint64_t total() const;

 private:
  MatchCounter(std::shared_ptr<Block> block, std::size_t place);

  std::shared_ptr<Block> block_;
  std::size_t place_;
};

}  // namespace leveret::exchange
