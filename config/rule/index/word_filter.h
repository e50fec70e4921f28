#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

#include "config/rule/work_budget.h"
#include "protocol/base/persistent/hash.h"
#include "protocol/base/persistent/ref_counted.h"

namespace leveret::config::rule {

// Finds the places at which a text may contain one of many words, in one pass. The first bytes at a
// place give the possible lengths, and a Bloom filter then tests the last bytes for each length.
// Unlike an automaton, it takes a new word in constant time. Words cannot be removed.
class WordFilter : public RefCounted {
 public:
  static constexpr std::size_t kWordBytesMax = 64;

  explicit WordFilter(std::size_t capacity)
      : room_(capacity),
        lengths_(std::clamp(std::bit_ceil(2 * capacity), kCellsMin, kCellsMax)),
        ends_(lengths_.size() / 2) {}

  bool is_full() const { return room_ == 0; }

  // REQUIRES: !is_full(), and the word has 1 to kWordBytesMax bytes.
  void add(std::string_view word) {
    --room_;
    (word.size() < kPartBytes ? short_lengths_ : lengths_[cell_at(word.data())]) |=
        bit(word.size() - 1);
    const std::uint64_t hash = hash_of_ends(word);
    ends_[hash >> 6 & (ends_.size() - 1)] |= bit(hash);
  }

  // Calls candidate(part) for parts of the text, among which are all occurrences of words. Stops
  // when the budget is exceeded.
  template <typename Candidate>
  void scan(std::string_view text, WorkBudget& budget, const Candidate& candidate) const {
    constexpr std::uint64_t kProbeWork = 2;
    if (!budget.spend(text.size())) return;
    for (; !text.empty(); text.remove_prefix(1)) {
      std::uint64_t lengths = short_lengths_;
      if (text.size() >= kPartBytes) lengths |= lengths_[cell_at(text.data())];
      for (; lengths != 0; lengths &= lengths - 1) {
        const std::size_t length = 1 + static_cast<std::size_t>(std::countr_zero(lengths));
        if (length > text.size()) break;
        if (!budget.spend(kProbeWork)) return;
        const std::string_view part(text.data(), length);
        const std::uint64_t hash = hash_of_ends(part);
        if ((ends_[hash >> 6 & (ends_.size() - 1)] & bit(hash)) != 0) candidate(part);
      }
    }
  }

  friend void intrusive_ptr_add_ref(const WordFilter* filter) { filter->acquire(); }
  friend void intrusive_ptr_release(const WordFilter* filter) {
    if (filter->release()) delete filter;
  }

 private:
  static constexpr std::size_t kPartBytes = 4;
  static constexpr std::size_t kCellsMin = 256;
  // A change copies the filter if a snapshot shares it.
  static constexpr std::size_t kCellsMax = 1 << 16;
  static constexpr std::uint64_t kMixer = 0x9E3779B97F4A7C15U;

  static std::uint64_t bit(std::uint64_t number) { return std::uint64_t{1} << number % 64; }
  static std::uint64_t part_at(const char* at) {
    std::uint32_t part = 0;
    std::memcpy(&part, at, kPartBytes);
    return part;
  }
  std::size_t cell_at(const char* at) const {
    return part_at(at) * kMixer >> 40 & (lengths_.size() - 1);
  }
  static std::uint64_t hash_of_ends(std::string_view word) {
    std::uint64_t ends = 0;
    if (word.size() >= kPartBytes) {
      ends = part_at(word.data()) << 32 | part_at(word.data() + word.size() - kPartBytes);
    } else {
      for (const char c : word) ends = ends << 8 | static_cast<unsigned char>(c);
    }
    return fold_multiply(ends + word.size(), kMixer);
  }

  std::size_t room_;
  // In a set of lengths, bit n stands for n + 1 bytes.
  std::uint64_t short_lengths_ = 0;
  std::vector<std::uint64_t> lengths_;
  std::vector<std::uint64_t> ends_;
};

}  // namespace leveret::config::rule
