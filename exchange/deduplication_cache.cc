#include "exchange/deduplication_cache.h"

#include <limits>

namespace leveret::exchange {
namespace {

constexpr MonotonicMs kNever = std::numeric_limits<MonotonicMs>::max();

}  // namespace

DeduplicationCache::DeduplicationCache(const config::DeduplicationSettings& settings,
                                       const Clock& clock)
    : settings_(settings), clock_(clock) {}

bool DeduplicationCache::enter(std::string_view value, std::optional<std::int64_t> ttl_ms) {
  const std::optional<std::int64_t> ttl = ttl_ms ? ttl_ms : settings_.ttl_ms;
  const Lock lock(mutex_);
  const MonotonicMs now = clock_.now_ms();
  drop_expired(now);
  if (by_value_.contains(value)) return false;
  if (ttl && *ttl <= 0) return true;
  if (by_age_.size() >= settings_.size) drop(by_age_.begin());
  const auto entry = by_age_.insert(by_age_.end(), {std::string(value), by_expiry_.end()});
  by_value_.emplace(entry->value, entry);
  if (ttl && *ttl < kNever - now) entry->expiry = by_expiry_.emplace(now + *ttl, entry);
  return true;
}

void DeduplicationCache::forget(std::string_view value) {
  const Lock lock(mutex_);
  if (const auto at = by_value_.find(value); at != by_value_.end()) drop(at->second);
}

bool DeduplicationCache::contains(std::string_view value) const {
  const Lock lock(mutex_);
  const auto at = by_value_.find(value);
  if (at == by_value_.end()) return false;
  const auto expiry = at->second->expiry;
  return expiry == by_expiry_.end() || expiry->first > clock_.now_ms();
}

std::size_t DeduplicationCache::size() const {
  const Lock lock(mutex_);
  return by_age_.size();
}

void DeduplicationCache::drop_expired(MonotonicMs now) {
  while (!by_expiry_.empty() && by_expiry_.begin()->first <= now) {
    drop(by_expiry_.begin()->second);
  }
}

void DeduplicationCache::drop(ByAge::iterator entry) {
  by_value_.erase(entry->value);
  if (entry->expiry != by_expiry_.end()) by_expiry_.erase(entry->expiry);
  by_age_.erase(entry);
}

}  // namespace leveret::exchange
