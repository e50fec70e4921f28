#include "exchange/types/deduplication_claims.h"

#include <algorithm>
#include <atomic>
#include <utility>

namespace leveret::exchange {

DeduplicationClaims::DeduplicationClaims(std::string value, std::optional<std::int64_t> ttl_ms,
                                         Arrival arrival)
    : value_(std::move(value)), ttl_ms_(ttl_ms), arrival_(arrival) {}

bool DeduplicationClaims::claim(const std::shared_ptr<DeduplicationCache>& cache) {
  if (!accepted_) accepted_ = std::make_shared<std::atomic<bool>>(false);
  // A value that is not going to be remembered must not keep other messages out meanwhile.
  const bool is_kept = ttl_ms_.value_or(1) > 0;
  DeduplicationCache::Answer answer = cache->claim(value_, is_kept ? accepted_ : nullptr, arrival_);
  if (answer.duplicate) {
    duplicate_ = true;
    if (answer.original) originals_.push_back(std::move(answer.original));
    return false;
  }
  if (answer.claimed) claims_.push_back({cache, answer.key_queue});
  return true;
}

bool DeduplicationClaims::probe(DeduplicationCache& cache) {
  const DeduplicationCache::Answer answer = cache.claim(value_, nullptr, arrival_);
  const bool known = answer.duplicate && !answer.original;
  duplicate_ |= known;
  return !known;
}

void DeduplicationClaims::note_durable() {
  if (std::exchange(arrival_.durable, true)) return;
  for (const Claim& claim : claims_) claim.cache->note_durable(value_, accepted_);
}

void DeduplicationClaims::decide(bool accepted) {
  if (std::exchange(decided_, true)) return;
  for (const Claim& claim : claims_) {
    if (accepted) {
      claim.cache->accept(value_, accepted_, ttl_ms_, arrival_);
    } else {
      claim.cache->release(value_, accepted_);
    }
  }
  if (accepted_) *accepted_ = accepted;
}

bool DeduplicationClaims::has_key_queue() const {
  return std::any_of(claims_.begin(), claims_.end(),
                     [](const Claim& claim) { return claim.key_queue.has_value(); });
}

bool DeduplicationClaims::originals_accepted() const {
  return std::all_of(originals_.begin(), originals_.end(),
                     [](const auto& accepted) { return accepted->load(); });
}

}  // namespace leveret::exchange
