#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "queue/entry.h"
#include "queue/memory/counted_allocator.h"

// Sorted containers for millions of seqs. Each block of 64 seqs shares one tree node, and the
// memory counts in EntryCount.
namespace leveret::queue {

inline constexpr std::uint64_t kSeqsPerBlock = 64;

template <typename Block>
using SeqBlocks = std::map<std::uint64_t, Block, std::less<>,
                           CountedAllocator<std::pair<const std::uint64_t, Block>, EntryCount>>;

inline std::uint64_t block_bit_of(std::uint64_t seq) {
  return std::uint64_t{1} << seq % kSeqsPerBlock;
}

template <typename Block>
std::uint64_t first_in_blocks(const SeqBlocks<Block>& blocks, std::uint64_t from) {
  for (auto at = blocks.lower_bound(from / kSeqsPerBlock); at != blocks.end(); ++at) {
    std::uint64_t bits = at->second.present;
    if (at->first == from / kSeqsPerBlock) bits &= ~(block_bit_of(from) - 1);
    if (bits != 0)
      return at->first * kSeqsPerBlock + static_cast<std::uint64_t>(std::countr_zero(bits));
  }
  return kEverything;
}

class OrderedSeqs {
 public:
  void insert(std::uint64_t seq) { blocks_[seq / kSeqsPerBlock].present |= block_bit_of(seq); }
  // REQUIRES: the seq is present.
  void erase(std::uint64_t seq) {
    const auto at = blocks_.find(seq / kSeqsPerBlock);
    if ((at->second.present &= ~block_bit_of(seq)) == 0) blocks_.erase(at);
  }
  // The lowest seq that is at least `from`, or kEverything.
  std::uint64_t first_from(std::uint64_t from) const { return first_in_blocks(blocks_, from); }

 private:
  struct Block {
    std::uint64_t present = 0;
  };

  SeqBlocks<Block> blocks_;
};

// insert() and erase() invalidate pointers to the values.
template <typename Value>
class SeqMap {
 public:
  // Null: the seq is not present.
  Value* find(std::uint64_t seq) {
    const auto at = blocks_.find(seq / kSeqsPerBlock);
    if (at == blocks_.end() || (at->second.present & block_bit_of(seq)) == 0) return nullptr;
    return &*at->second.place_of(seq);
  }
  // REQUIRES: the seq is not present.
  void insert(std::uint64_t seq, const Value& value) {
    Block& block = blocks_[seq / kSeqsPerBlock];
    block.values.insert(block.place_of(seq), value);
    block.present |= block_bit_of(seq);
  }
  // REQUIRES: the seq is present.
  void erase(std::uint64_t seq) {
    const auto at = blocks_.find(seq / kSeqsPerBlock);
    Block& block = at->second;
    block.values.erase(block.place_of(seq));
    block.present &= ~block_bit_of(seq);
    if (block.present == 0) {
      blocks_.erase(at);
    } else if (4 * block.values.size() <= block.values.capacity()) {
      block.values.shrink_to_fit();
    }
  }
  // The lowest seq that is at least `from`, or kEverything.
  std::uint64_t first_from(std::uint64_t from) const { return first_in_blocks(blocks_, from); }
  // The highest seq up to `last` whose value is wanted, or 0.
  template <typename IsWanted>
  std::uint64_t last_up_to(std::uint64_t last, const IsWanted& is_wanted) const {
    for (auto at = blocks_.upper_bound(last / kSeqsPerBlock); at != blocks_.begin();) {
      const auto& [number, block] = *--at;
      std::uint64_t bits = block.present;
      for (auto value = block.values.rbegin(); value != block.values.rend(); ++value) {
        const std::uint64_t bit = std::bit_floor(bits);
        bits &= ~bit;
        const std::uint64_t seq =
            number * kSeqsPerBlock + static_cast<std::uint64_t>(std::countr_zero(bit));
        if (seq <= last && is_wanted(*value)) return seq;
      }
    }
    return 0;
  }

 private:
  struct Block {
    auto place_of(std::uint64_t seq) {
      return values.begin() + std::popcount(present & (block_bit_of(seq) - 1));
    }

    std::uint64_t present = 0;
    std::vector<Value, CountedAllocator<Value, EntryCount>> values;
  };

  SeqBlocks<Block> blocks_;
};

}  // namespace leveret::queue
