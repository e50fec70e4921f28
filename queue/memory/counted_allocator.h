#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "queue/memory/memory_count.h"

namespace leveret::queue {

// For containers that grow with the messages a queue or a client holds: what they take counts like
// the messages themselves. Stateless.
template <typename T, typename Count = MemoryCount>
struct CountedAllocator {
  using value_type = T;

  CountedAllocator() = default;
  template <typename U>
  CountedAllocator(const CountedAllocator<U, Count>&) noexcept {
  }  // NOLINT(google-explicit-constructor)

  T* allocate(std::size_t n) {
    T* room = std::allocator<T>().allocate(n);
    // NOLINTNEXTLINE(bugprone-sizeof-expression): a deque also allocates pointers.
    Count::add(static_cast<std::int64_t>(n * sizeof(T)));
    return room;
  }
  void deallocate(T* room, std::size_t n) noexcept {
    // NOLINTNEXTLINE(bugprone-sizeof-expression)
    Count::add(-static_cast<std::int64_t>(n * sizeof(T)));
    std::allocator<T>().deallocate(room, n);
  }
  template <typename U>
  bool operator==(const CountedAllocator<U, Count>&) const noexcept {
    return true;
  }
};

}  // namespace leveret::queue
