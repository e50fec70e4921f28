#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "queue/store/disk/disk.h"
#include "queue/stream/chunk.h"

namespace leveret::queue::stream {

// Describes one chunk of a segment. The entry is written once the chunk is durable. It is only a
// hint: where entries are missing or damaged, the segment itself is read.
struct IndexEntry {
  static constexpr std::size_t kBytes = 128;

  void append_to(std::string& bytes, std::uint64_t salt) const;

  std::uint64_t from = 0;  // The chunk's range of bytes in the segment is [from, to).
  std::uint64_t to = 0;
  std::uint64_t messages = 0;  // The number of messages in this chunk and in those before it.
  Frontier frontier;
  FilterBits filter = {};
};

// Reads the index file of a segment. All reads block.
class Index {
 public:
  // `file` is null if the segment has no index.
  Index(std::unique_ptr<store::File> file, std::uint64_t salt, std::uint64_t entries)
      : file_(std::move(file)), salt_(salt), entries_(file_ ? entries : 0) {}

  std::uint64_t size() const { return entries_; }
  // Returns nothing if the entry is missing or damaged.
  std::optional<IndexEntry> at(std::uint64_t number);
  // Returns the last valid entry for which passed() is true, and the number of the entry after it.
  // Both are zero if there is no such entry.
  // REQUIRES: passed() is true up to some entry, and false from there on.
  std::pair<IndexEntry, std::uint64_t> last_where(
      const std::function<bool(const IndexEntry&)>& passed);

 private:
  const std::unique_ptr<store::File> file_;
  const std::uint64_t salt_;
  const std::uint64_t entries_;
  std::array<char, 8 * IndexEntry::kBytes> block_{};
  std::optional<std::uint64_t> block_at_;
};

}  // namespace leveret::queue::stream
