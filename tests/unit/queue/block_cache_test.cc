#include "queue/memory/block_cache.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <gtest/gtest.h>
#include <malloc.h>
#include <set>
#include <thread>
#include <vector>

namespace leveret::queue::block_cache_test {
namespace {

TEST(BlockCache, SizesAreRoundedUpToItsSteps) {
  EXPECT_EQ(BlockCache::rounded(1), 32u);
  EXPECT_EQ(BlockCache::rounded(32), 32u);
  EXPECT_EQ(BlockCache::rounded(33), 64u);
  EXPECT_EQ(BlockCache::rounded(BlockCache::kBytesMax), BlockCache::kBytesMax);
  EXPECT_EQ(BlockCache::rounded(BlockCache::kBytesMax + 1), BlockCache::kBytesMax + 1);
}

TEST(BlockCache, BlocksInUseAreDistinct) {
  std::set<void*> blocks;
  for (std::size_t bytes = 32; bytes <= BlockCache::kBytesMax + 32; bytes += 32) {
    for (int i = 0; i < 3; ++i) {
      void* block = BlockCache::allocate(bytes);
      std::memset(block, 0xAB, bytes);
      EXPECT_TRUE(blocks.insert(block).second);
    }
    // One of them comes back and is given out again.
    void* last = *blocks.rbegin();
    blocks.erase(last);
    BlockCache::release(last, bytes);
    void* again = BlockCache::allocate(bytes);
    std::memset(again, 0xCD, bytes);
    EXPECT_TRUE(blocks.insert(again).second);
    for (void* block : blocks) BlockCache::release(block, bytes);
    blocks.clear();
  }
}

// The sanitizers replace malloc and turn the cache off. This count then stays constant, and they
// detect leaks themselves.
std::int64_t bytes_taken_from_malloc() {
  return static_cast<std::int64_t>(mallinfo2().uordblks);
}

constexpr std::size_t kBlockBytes = 1024;
constexpr std::int64_t kKeptMax = BlockCache::kKeptMax;
// Covers the overhead of malloc for each block and each thread.
constexpr std::int64_t kMallocSlack = kKeptMax / 8;

std::vector<void*> allocate_blocks(std::size_t total_bytes) {
  std::vector<void*> blocks(total_bytes / kBlockBytes);
  for (void*& block : blocks)
    block = std::memset(BlockCache::allocate(kBlockBytes), 1, kBlockBytes);
  return blocks;
}

void release_blocks(const std::vector<void*>& blocks) {
  for (void* block : blocks) BlockCache::release(block, kBlockBytes);
}

TEST(BlockCache, MoreThanItKeepsGoesBackAndNothingIsLost) {
  // A new thread begins with an empty cache.
  std::thread([] {
    const std::int64_t before = bytes_taken_from_malloc();
    for (int round = 0; round < 3; ++round) {
      const std::vector<void*> blocks = allocate_blocks(3 * kKeptMax);
      const std::int64_t in_use = bytes_taken_from_malloc() - before;
      EXPECT_LE(in_use, 3 * kKeptMax + kMallocSlack) << "cached blocks are not reused";
      release_blocks(blocks);
      const std::int64_t kept = bytes_taken_from_malloc() - before;
      EXPECT_LE(kept, kKeptMax + kMallocSlack) << "the cache exceeds its limit";
      EXPECT_GE(kept, std::min(in_use, kKeptMax)) << "the cache keeps too little";
    }
  }).join();
}

TEST(BlockCache, BlocksMayBeFreedOnAnotherThreadThatEnds) {
  const std::int64_t before = bytes_taken_from_malloc();
  for (int round = 0; round < 4; ++round) {
    std::vector<void*> blocks;
    std::thread([&] { blocks = allocate_blocks(kKeptMax / 2); }).join();
    std::thread([&] { release_blocks(blocks); }).join();
  }
  EXPECT_LE(bytes_taken_from_malloc() - before, kMallocSlack) << "an ended thread keeps blocks";
}

}  // namespace
}  // namespace leveret::queue::block_cache_test
