#include "queue/containers/loose_entries.h"

#include <algorithm>

#include "protocol/base/assert.h"

namespace leveret::queue {

void LooseEntries::Block::put(Entry entry) {
  const std::uint64_t bit = bit_of(entry.seq.value);
  LEVERET_ASSERT((present & bit) == 0);
  const auto place = entries.begin() + static_cast<std::ptrdiff_t>(index_of(bit));
  if ((allocated & bit) != 0) {
    *place = std::move(entry);
  } else {
    entries.insert(place, std::move(entry));
  }
  allocated |= bit;
  present |= bit;
}

void LooseEntries::Block::close_gaps() {
  std::erase_if(entries, [](const Entry& entry) { return !entry.message; });
  entries.shrink_to_fit();
  allocated = present;
}

LooseEntries::Iterator LooseEntries::lower_bound(std::uint64_t seq) const {
  const auto block = blocks_.lower_bound(seq / kBlockSeqs);
  Iterator found(block, blocks_.end());
  if (block != blocks_.end() && block->first == seq / kBlockSeqs) found.keep(~(bit_of(seq) - 1));
  return found;
}

const Entry& LooseEntries::back() const {
  const Block& last = blocks_.rbegin()->second;
  return last.entries[last.index_of(std::bit_floor(last.present))];
}

void LooseEntries::insert(Entry entry) {
  Block& block = blocks_[entry.seq.value / kBlockSeqs];
  block.put(std::move(entry));
  ++size_;
}

void LooseEntries::insert_sorted(std::vector<Entry> entries) {
  for (auto at = entries.begin(); at != entries.end();) {
    const std::uint64_t number = at->seq.value / kBlockSeqs;
    const auto block_end = std::find_if(at, entries.end(), [number](const Entry& entry) {
      return entry.seq.value / kBlockSeqs != number;
    });
    Block& block = blocks_[number];
    block.entries.reserve(static_cast<std::size_t>(block_end - at));
    for (; at != block_end; ++at) block.put(std::move(*at));
  }
  size_ += entries.size();
}

std::optional<Entry> LooseEntries::take(MessageSeq seq) {
  constexpr int kPlacesPerEntryMax = 6;
  const std::uint64_t bit = bit_of(seq.value);
  const auto at = blocks_.find(seq.value / kBlockSeqs);
  if (at == blocks_.end() || (at->second.present & bit) == 0) return std::nullopt;
  Block& block = at->second;
  Entry entry = std::exchange(block.entries[block.index_of(bit)], {});
  block.present &= ~bit;
  --size_;
  if (block.present == 0) {
    blocks_.erase(at);
  } else if (std::cmp_greater(block.entries.size(),
                              kPlacesPerEntryMax * std::popcount(block.present))) {
    block.close_gaps();
  }
  return entry;
}

}  // namespace leveret::queue
