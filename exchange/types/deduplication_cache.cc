#include "exchange/types/deduplication_cache.h"

#include <limits>

namespace leveret::exchange {
namespace {

constexpr MonotonicMs kNever = std::numeric_limits<MonotonicMs>::max();

}  // namespace

std::optional<std::int64_t> own_cache_ttl(protocol::FieldTable headers) {
  return headers.get(kCacheTtlHeader).integer();
}

DeduplicationCache::DeduplicationCache(const config::DeduplicationSettings& settings,
                                       const Clock& clock)
    : settings_(settings), clock_(clock) {}

bool DeduplicationCache::enter(std::string_view value, std::optional<std::int64_t> ttl_ms,
                               Arrival arrival) {
  const Lock lock(mutex_);
  return insert(value, ttl_ms, arrival);
}

bool DeduplicationCache::insert(std::string_view value, std::optional<std::int64_t> ttl_ms,
                                Arrival arrival) {
  const std::optional<std::int64_t> ttl = ttl_ms ? ttl_ms : settings_.ttl_ms;
  const MonotonicMs now = clock_.now_ms();
  drop_expired(now);
  if (by_value_.contains(value)) return false;
  if (ttl && *ttl <= 0) return true;
  if (by_age_.size() >= settings_.size) drop(by_age_.begin());
  const auto entry = by_age_.insert(by_age_.end(), {std::string(value), by_expiry_.end(), arrival});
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

DeduplicationCache::Answer DeduplicationCache::claim(const std::string& value,
                                                     const Accepted& accepted, Arrival arrival) {
  const Lock lock(mutex_);
  drop_expired(clock_.now_ms());
  if (const auto at = by_value_.find(value); at != by_value_.end()) {
    const Arrival original = at->second->arrival;
    if (arrival.may_be(original)) return {};
    if (original.durable || !arrival.durable) return {.duplicate = true};
  }
  if (const auto at = claimed_.find(value); at != claimed_.end()) {
    const Arrival original = at->second.arrival;
    if (arrival.may_be(original)) return {};
    if (original.durable || !arrival.durable)
      return {.duplicate = true, .original = at->second.accepted};
  }
  if (!accepted) return {};
  claimed_[value] = {accepted, arrival};
  return {.claimed = true, .key_queue = key_queue_};
}

void DeduplicationCache::note_durable(const std::string& value, const Accepted& claim) {
  const Lock lock(mutex_);
  const auto at = claimed_.find(value);
  if (at != claimed_.end() && at->second.accepted == claim) at->second.arrival.durable = true;
}

void DeduplicationCache::accept(const std::string& value, const Accepted& claim,
                                std::optional<std::int64_t> ttl_ms, Arrival arrival) {
  const Lock lock(mutex_);
  end_claim(value, claim);
  if (insert(value, ttl_ms, arrival) || !arrival.durable) return;
  // The value starts again, as its stored key does.
  drop(by_value_.at(value));
  insert(value, ttl_ms, arrival);
}

void DeduplicationCache::release(const std::string& value, const Accepted& claim) {
  const Lock lock(mutex_);
  end_claim(value, claim);
}

void DeduplicationCache::end_claim(const std::string& value, const Accepted& claim) {
  const auto at = claimed_.find(value);
  if (at != claimed_.end() && at->second.accepted == claim) claimed_.erase(at);
}

std::optional<QueueId> DeduplicationCache::key_queue() const {
  const Lock lock(mutex_);
  return key_queue_;
}

void DeduplicationCache::set_key_queue(std::optional<QueueId> queue) {
  const Lock lock(mutex_);
  key_queue_ = queue;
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
