#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "queue/stream/chunk.h"

namespace leveret::queue::stream {

// Caches the chunks that the streams of one loop have read or written most recently, so that
// consumers at nearby offsets share a disk read. Only that loop's thread may use it.
class ChunkCache {
 public:
  // Adds the chunk, and evicts the oldest ones until the cache has at most `budget` bytes.
  void add(std::uint64_t stream, const ChunkRef& chunk, std::uint64_t budget) {
    const Key key{stream, chunk->frontier.end};
    if (chunk->count == 0 || size_of(*chunk) > budget || !chunks_.emplace(key, chunk).second)
      return;
    by_age_.push_back(key);
    bytes_ += size_of(*chunk);
    while (bytes_ > budget) {
      erase(by_age_.front());
      by_age_.pop_front();
    }
  }

  // Returns null if no cached chunk has that offset.
  ChunkRef find(std::uint64_t stream, Offset offset) const {
    const auto at = chunks_.upper_bound({stream, offset});
    return at != chunks_.end() && at->first.first == stream && at->second->begin <= offset
               ? at->second
               : nullptr;
  }

  void forget(std::uint64_t stream) {
    std::erase_if(by_age_, [&](const Key& key) {
      if (key.first == stream) erase(key);
      return key.first == stream;
    });
  }

 private:
  using Key = std::pair<std::uint64_t, Offset>;  // The stream's id and the chunk's end.

  static std::uint64_t size_of(const Chunk& chunk) {
    return 2 * sizeof chunk + chunk.items.capacity();
  }
  void erase(const Key& key) { bytes_ -= size_of(*chunks_.extract(key).mapped()); }

  std::map<Key, ChunkRef> chunks_;
  std::deque<Key> by_age_;
  std::uint64_t bytes_ = 0;
};

}  // namespace leveret::queue::stream
