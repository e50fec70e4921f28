#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "queue/store/disk.h"
#include "queue/stream/chunk.h"

namespace leveret::queue::stream {

// One chunk of a segment. It is written when that chunk is durable, and is a hint only: where
// entries are missing or damaged, the segment is read in their place.
struct IndexEntry {
  static constexpr std::size_t kBytes = 128;

  void append_to(std::string& bytes, std::uint64_t salt) const;

  std::uint64_t from = 0;  // bytes of the segment
  std::uint64_t to = 0;
  std::uint64_t messages = 0;  // in the segment, up to here
  Frontier frontier;
  FilterBits filter = {};
};

// Reads the index of a segment. Blocks.
class Index {
 public:
  // `file`: null if there is none.
  Index(std::unique_ptr<store::File> file, std::uint64_t salt, std::uint64_t entries)
      : file_(std::move(file)), salt_(salt), entries_(file_ ? entries : 0) {}

  std::uint64_t size() const { return entries_; }
  // Empty: it is not sound.
  std::optional<IndexEntry> at(std::uint64_t number);
  // The last sound entry for which passed() is true, and the number behind it; else zeros.
  // REQUIRES: passed() is true up to some entry, and false from there on.
  std::pair<IndexEntry, std::uint64_t> last_where(
      const std::function<bool(const Frontier&)>& passed);

 private:
  const std::unique_ptr<store::File> file_;
  const std::uint64_t salt_;
  const std::uint64_t entries_;
  std::array<char, 8 * IndexEntry::kBytes> block_{};
  std::optional<std::uint64_t> block_at_;
};

}  // namespace leveret::queue::stream
