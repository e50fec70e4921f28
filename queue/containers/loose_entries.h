#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "queue/entry.h"
#include "queue/memory/counted_allocator.h"

namespace leveret::queue {

// Entries sorted by seq, which are added and taken in any order. Each block of 64 seqs shares one
// tree node and one array, because a node for each entry costs more than the rest of a delivery.
//
// Every change invalidates iterators, and pointers to entries.
class LooseEntries {
  static constexpr std::uint64_t kBlockSeqs = 64;

  // The masks have one bit for each seq of the block.
  struct Block {
    std::size_t index_of(std::uint64_t bit) const {
      return static_cast<std::size_t>(std::popcount(allocated & (bit - 1)));
    }
    void put(Entry entry);
    void close_gaps();

    std::uint64_t allocated = 0;  // These have an element in `entries`, which may be a gap.
    std::uint64_t present = 0;    // Never 0.
    std::vector<Entry, CountedAllocator<Entry>> entries;
  };
  using Blocks = std::map<std::uint64_t, Block, std::less<>,
                          CountedAllocator<std::pair<const std::uint64_t, Block>>>;

 public:
  class Iterator {
   public:
    const Entry& operator*() const {
      return block_->second.entries[block_->second.index_of(left_ & ~(left_ - 1))];
    }
    const Entry* operator->() const { return &**this; }
    Iterator& operator++() { return keep(left_ - 1); }
    bool operator==(const Iterator&) const = default;

   private:
    friend class LooseEntries;
    Iterator(Blocks::const_iterator block, Blocks::const_iterator end)
        : block_(block), end_(end), left_(block == end ? 0 : block->second.present) {}
    // Skips the entries of this block that are not in `mask`.
    Iterator& keep(std::uint64_t mask) {
      left_ &= mask;
      if (left_ == 0 && ++block_ != end_) left_ = block_->second.present;
      return *this;
    }

    Blocks::const_iterator block_;
    Blocks::const_iterator end_;
    std::uint64_t left_;  // this entry, and the later ones of its block
  };

  bool empty() const { return blocks_.empty(); }
  std::size_t size() const { return size_; }
  Iterator begin() const { return {blocks_.begin(), blocks_.end()}; }
  Iterator end() const { return {blocks_.end(), blocks_.end()}; }
  Iterator lower_bound(std::uint64_t seq) const;
  Iterator upper_bound(std::uint64_t seq) const {
    return seq == UINT64_MAX ? end() : lower_bound(seq + 1);
  }
  // REQUIRES: !empty().
  const Entry& back() const;
  // Calls visit(Entry&) for each entry, in order.
  template <typename Visit>
  void for_each(Visit& visit) {
    for (auto& [number, block] : blocks_) {
      for (Entry& entry : block.entries) {
        if (entry.message) visit(entry);
      }
    }
  }

  // REQUIRES, for both: each entry has a message, and its seq is not present.
  void insert(Entry entry);
  void insert_sorted(std::vector<Entry> entries);
  // Empty: the seq is not present.
  std::optional<Entry> take(MessageSeq seq);

 private:
  static std::uint64_t bit_of(std::uint64_t seq) { return std::uint64_t{1} << seq % kBlockSeqs; }

  Blocks blocks_;  // by seq / kBlockSeqs
  std::size_t size_ = 0;
};

}  // namespace leveret::queue
