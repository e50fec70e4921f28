#include "server/core/counters/channel_counts.h"

#include <algorithm>
#include <string_view>

namespace leveret::server {
namespace {

constexpr std::size_t kNamedRowsMax = 64;
// The empty name belongs to the default exchange, and Prometheus treats a missing label as empty.
constexpr const char* kOtherRowName = "(other)";

}  // namespace

void CountsByExchange::add(const std::string& exchange, const Counts& counts) {
  const bool is_named = rows_.size() < kNamedRowsMax || rows_.contains(exchange);
  Row& row = is_named ? rows_[exchange] : rows_[kOtherRowName];
  for (std::size_t i = 0; i < row.size(); ++i) row[i] += counts[i];
}

std::vector<NamedCounts> CountsByExchange::report() const {
  std::vector<NamedCounts> all;
  for (const auto& [name, row] : rows_) {
    all.push_back({name, {}});
    std::ranges::copy(row, all.back().counts.values.begin());
  }
  return all;
}

void CountsByQueue::add_consumer(const QueueId& queue, const std::string& name) {
  ++find_or_add(queue, name).consumers;
}

void CountsByQueue::remove_consumer(const QueueId& queue) {
  if (--rows_.at(queue).consumers > 0 || rows_.size() <= kNamedRowsMax) return;
  rows_.erase(queue);
  current_queue_ = kNoQueue;
}

void CountsByQueue::introduce(const QueueId& queue, const std::string& name) {
  if (queue != current_queue_ && rows_.size() < kNamedRowsMax) find_or_add(queue, name);
}

CountsByQueue::Row& CountsByQueue::find_or_add(const QueueId& queue, const std::string& name) {
  const auto [at, is_new] = rows_.try_emplace(queue);
  if (is_new) at->second.name = name;
  current_queue_ = queue;
  current_ = &at->second;
  return at->second;
}

void CountsByQueue::select(const QueueId& queue) {
  const auto at = rows_.find(queue);
  current_ = at != rows_.end() ? &at->second : &find_or_add(kNoQueue, kOtherRowName);
  current_queue_ = queue;
}

std::vector<NamedCounts> CountsByQueue::report() const {
  std::map<std::string_view, Counts> by_name;
  for (const auto& [queue, row] : rows_) {
    Counts counts;
    std::ranges::copy(row.counts, &counts[kFirst]);
    if (counts != Counts()) by_name[row.name] += counts;
  }
  std::vector<NamedCounts> all;
  all.reserve(by_name.size());
  for (const auto& [name, counts] : by_name) all.push_back({std::string(name), counts});
  return all;
}

}  // namespace leveret::server
