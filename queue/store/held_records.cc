#include "queue/store/held_records.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace leveret::queue::store {

void HeldRecords::Rewrite::add_to(RecordBatch* batch) const {
  MessageRecordInfo info;
  info.published_wall_ms = published_wall_ms;
  info.rewritten = true;
  batch->add_message(info, message, {target}, {});
}

void HeldRecords::hold(const QueueSeq& place, std::uint32_t file) {
  Block& block = blocks_[Block::start_of(place)];
  block.bits |= Block::bit_of(place.seq);
  block.file = std::min(block.file, file);
}

bool HeldRecords::holds(const QueueSeq& place) const {
  const auto block = blocks_.find(Block::start_of(place));
  return block != blocks_.end() && (block->second.bits & Block::bit_of(place.seq)) != 0;
}

HeldRecords::Held* HeldRecords::find(const QueueSeq& place) {
  return holds(place) ? &held_[place] : nullptr;
}

std::optional<HeldRecords::Held> HeldRecords::release(const QueueSeq& place) {
  const auto block = blocks_.find(Block::start_of(place));
  const std::uint64_t bit = Block::bit_of(place.seq);
  if (block == blocks_.end() || (block->second.bits & bit) == 0) return std::nullopt;
  block->second.bits &= ~bit;
  if (block->second.bits == 0) blocks_.erase(block);
  const auto at = held_.empty() ? held_.end() : held_.find(place);
  if (at == held_.end()) return Held();
  Held held = std::move(at->second);
  held_.erase(at);
  return held;
}

void HeldRecords::when_settled(QueueKey key, const std::function<void()>& then) {
  const auto left = std::make_shared<std::size_t>(1);
  const auto one_less = [left, then] {
    if (--*left == 0) then();
  };
  for (auto& [place, held] : held_) {
    if (place.queue != key || !held.settled) continue;
    ++*left;
    held.then.emplace_back(one_less);
  }
  one_less();
}

std::vector<std::uint64_t> HeldRecords::held_seqs(const QueueSeq& first,
                                                  std::uint64_t count) const {
  std::vector<std::uint64_t> seqs;
  const std::uint64_t end = first.seq + count;
  for (QueueSeq start = Block::start_of(first); start.seq < end; start.seq += Block::kPlaces) {
    const auto block = blocks_.find(start);
    if (block == blocks_.end()) continue;
    const std::uint64_t block_end = std::min(end, start.seq + Block::kPlaces);
    for (std::uint64_t seq = std::max(first.seq, start.seq); seq < block_end; ++seq) {
      if ((block->second.bits & Block::bit_of(seq)) != 0) seqs.push_back(seq);
    }
  }
  return seqs;
}

std::uint32_t HeldRecords::oldest_file() const {
  std::uint32_t oldest = UINT32_MAX;
  for (const auto& [start, block] : blocks_) oldest = std::min(oldest, block.file);
  return oldest;
}

void HeldRecords::forget_file(const QueueSeq& place, std::uint32_t file) {
  const auto moving = moving_.empty() ? moving_.end() : moving_.find(place);
  if (moving == moving_.end()) return queues_.unneed(file);
  queues_.unneed(moving->second.file);
  moving_.erase(moving);
}

bool HeldRecords::append_moving(std::uint32_t up_to, std::uint32_t current_file,
                                RecordBatch* batch) {
  bool any = false;
  for (auto& [place, moving] : moving_) {
    if (moving.file > up_to || holds(place) || std::exchange(moving.is_rewritten, true)) continue;
    moving.dead.add_to(batch);
    queues_.unneed(std::exchange(moving.file, current_file));
    queues_.need(current_file);
    any = true;
  }
  return any;
}

}  // namespace leveret::queue::store
