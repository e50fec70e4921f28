#pragma once

#include <cstddef>

namespace leveret::queue {

// Memory of small blocks that a thread has freed, for what it allocates next: messages come and go
// by the thousand, and malloc keeps only a handful of a size at hand for a thread.
//
// A block may be freed on another thread than the one that allocated it, and then stays there. What
// a thread keeps is bounded, the rest goes back to malloc, so nothing grows where blocks always
// wander in one direction.
class BlockCache {
 public:
  // What allocate() gives for so many bytes at least.
  static std::size_t rounded(std::size_t bytes) {
    return bytes > kBytesMax ? bytes : (bytes + kStep - 1) / kStep * kStep;
  }
  // `bytes`: rounded. Throws std::bad_alloc. The block may be given to std::realloc or std::free,
  // too.
  static void* allocate(std::size_t bytes);
  static void release(void* block, std::size_t bytes);

  // Larger ones are left to malloc.
  static constexpr std::size_t kBytesMax = 2048;
  // Of one thread, all sizes together.
  static constexpr std::size_t kKeptMax = 1024 * 1024;
  // Sizes are multiples of it.
  static constexpr std::size_t kStep = 32;
};

}  // namespace leveret::queue
