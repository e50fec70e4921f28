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

HeldRecords::Held* HeldRecords::find(const QueueSeq& place) {
  const auto at = held_.find(place);
  return at == held_.end() ? nullptr : &at->second;
}

std::optional<HeldRecords::Held> HeldRecords::release(const QueueSeq& place) {
  const auto at = held_.find(place);
  if (at == held_.end()) return std::nullopt;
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

std::map<QueueKey, std::set<std::uint64_t>> HeldRecords::held_seqs() const {
  std::map<QueueKey, std::set<std::uint64_t>> seqs;
  for (const auto& [place, held] : held_) seqs[place.queue].insert(place.seq);
  return seqs;
}

std::uint32_t HeldRecords::oldest_file() const {
  std::uint32_t oldest = UINT32_MAX;
  for (const auto& [place, held] : held_) oldest = std::min(oldest, held.file);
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
    if (moving.file > up_to || held_.contains(place)) continue;
    moving.dead.add_to(batch);
    queues_.unneed(std::exchange(moving.file, current_file));
    queues_.need(current_file);
    any = true;
  }
  return any;
}

}  // namespace leveret::queue::store
