#include "queue/memory/block_cache.h"

#include <array>
#include <cstdlib>
#include <new>
#include <utility>

#include "queue/memory/heap_growth.h"

namespace leveret::queue {
namespace {

// Under these a block must go back at once, so that its later use is noticed.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool kCaches = false;
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
constexpr bool kCaches = false;
#else
constexpr bool kCaches = true;
#endif
#else
constexpr bool kCaches = true;
#endif

// A free block begins with the next one of its size.
struct Free {
  Free* next;
};

struct Kept {
  std::array<Free*, BlockCache::kBytesMax / BlockCache::kStep + 1> by_size{};
  std::size_t bytes = 0;
};

// Not an object with a constructor, which every access would have to look for.
thread_local constinit Kept* kept_blocks = nullptr;
thread_local constinit bool thread_ended = false;

// Gives everything back when its thread ends.
struct Owner {
  Kept lists;
  ~Owner() {
    thread_ended = true;
    kept_blocks = nullptr;
    for (Free* free : lists.by_size) {
      while (free != nullptr) std::free(std::exchange(free, free->next));
    }
  }
};
thread_local Owner blocks_owner;

// Null after the thread's end: something else of it frees blocks then.
Kept* find_kept() {
  if (!thread_ended) kept_blocks = &blocks_owner.lists;
  return kept_blocks;
}

}  // namespace

void* BlockCache::allocate(std::size_t bytes) {
  if (kept_blocks != nullptr && bytes <= kBytesMax) {
    Free*& first = kept_blocks->by_size[bytes / kStep];
    if (first != nullptr) {
      kept_blocks->bytes -= bytes;
      __builtin_prefetch(first->next, 1);
      return std::exchange(first, first->next);
    }
  }
  if (kCaches) HeapGrowth::expect(bytes);
  void* block = std::malloc(bytes);
  if (block == nullptr) throw std::bad_alloc();
  return block;
}

void BlockCache::release(void* block, std::size_t bytes) {
  Kept* lists = kept_blocks;
  if (kCaches && lists == nullptr) [[unlikely]]
    lists = find_kept();
  if (!kCaches || lists == nullptr || bytes > kBytesMax || lists->bytes + bytes > kKeptMax) {
    return std::free(block);
  }
  Free*& first = lists->by_size[bytes / kStep];
  first = new (block) Free{first};
  lists->bytes += bytes;
}

}  // namespace leveret::queue
