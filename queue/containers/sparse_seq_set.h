#pragma once

#include <cstdint>

#include <boost/unordered/unordered_flat_map.hpp>

namespace leveret::queue {

// A set of seqs that, unlike SeqSet, has no bounds. Neighbours share a word, so hundreds of
// consecutive seqs fit into a few cache lines. Each operation takes constant time on average.
class SparseSeqSet {
 public:
  bool empty() const { return words_.empty(); }
  bool contains(std::uint64_t seq) const {
    const auto word = words_.find(seq / kWordBits);
    return word != words_.end() && (word->second & bit_of(seq)) != 0;
  }
  void insert(std::uint64_t seq) { words_[seq / kWordBits] |= bit_of(seq); }
  // Does nothing if the seq is not in the set.
  void erase(std::uint64_t seq) {
    const auto word = words_.find(seq / kWordBits);
    if (word == words_.end()) return;
    word->second &= ~bit_of(seq);
    if (word->second == 0) words_.erase(word);
  }

 private:
  static constexpr std::uint64_t kWordBits = 64;
  static std::uint64_t bit_of(std::uint64_t seq) { return std::uint64_t{1} << (seq % kWordBits); }

  boost::unordered_flat_map<std::uint64_t, std::uint64_t> words_;  // No word is 0.
};

}  // namespace leveret::queue
