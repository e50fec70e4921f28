#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/memory/counted_allocator.h"

namespace leveret::queue {

// Names a message in a ready list, also while the message is on the disk.
struct MessagePlace {
  std::uint64_t seq : 56 = 0;
  std::uint64_t level : 8 = 0;

  static MessagePlace of(std::uint64_t seq, std::size_t level) { return {seq, level}; }
};

template <typename Value, typename Count = MemoryCount>
using CountedMap =
    boost::unordered_flat_map<std::uint64_t, Value, std::hash<std::uint64_t>, std::equal_to<>,
                              CountedAllocator<std::pair<const std::uint64_t, Value>, Count>>;

template <typename Value, typename Count>
std::uint64_t bytes_of(const CountedMap<Value, Count>& map) {
  return map.bucket_count() * sizeof(std::pair<std::uint64_t, Value>);
}

// To be called after an insertion or an erasure. A flat map that is nearly full rehashes every few
// erasures, and one that has been large never gives its memory back by itself.
template <typename Value, typename Count>
void adjust_capacity(CountedMap<Value, Count>& map) {
  constexpr std::size_t kSlackMax = 4096;
  const std::size_t wanted = map.size() + 2 + std::min(map.size(), kSlackMax);
  if (wanted > map.bucket_count()) {
    map.reserve(wanted);
  } else if (map.bucket_count() > kSlackMax && map.size() < map.bucket_count() / 16) {
    map.rehash(map.size() * 4);
  }
}

}  // namespace leveret::queue
