#include "exchange/content/match_counter.h"

#include <algorithm>
#include <bit>
#include <thread>
#include <utility>

namespace leveret::exchange {
namespace match_counting {
namespace {

// Returns a power of two. With more loops than lines, some loops share a line. That is slower, but
// the counts stay exact.
std::size_t lines_per_block() {
  static const std::size_t kLines =
      std::bit_ceil(std::clamp(std::thread::hardware_concurrency(), 2U, 64U));
  return kLines;
}

// Only the loops count, so they get consecutive numbers.
std::size_t thread_number() {
  static std::atomic<std::size_t> next{0};
  thread_local const std::size_t kNumber = next.fetch_add(1, std::memory_order_relaxed);
  return kNumber;
}

}  // namespace
}  // namespace match_counting

MatchCounter MatchCounter::Pool::take() {
  if (used_ == kPerBlock) {
    block_ = std::make_shared<Block>(match_counting::lines_per_block());
    used_ = 0;
  }
  return {block_, used_++};
}

MatchCounter::MatchCounter(std::shared_ptr<Block> block, std::size_t place)
    : block_(std::move(block)), place_(place) {}

void MatchCounter::increment(std::uint64_t by) const {
  Line& own = (*block_)[match_counting::thread_number() & (block_->size() - 1)];
  own.counts[place_].fetch_add(by, std::memory_order_relaxed);
}

std::uint64_t MatchCounter::total() const {
  std::uint64_t sum = 0;
  for (const Line& line : *block_) sum += line.counts[place_].load(std::memory_order_relaxed);
  return sum;
}

}  // namespace leveret::exchange
