#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "exchange/types/deduplication_cache.h"

namespace leveret::exchange {

// What one message has found in the deduplication caches on its route.
//
// A message claims its value while it is routed, so that no other message with that value passes.
// The caches remember the value only if the queues then accept the message. The owner reports that
// with decide(). Claims that are destroyed without a decision count as refused.
//
// Used by the thread that has routed the message. After routing, any thread may read claims().
class DeduplicationClaims {
 public:
  struct Claim {
    std::shared_ptr<DeduplicationCache> cache;
    std::optional<QueueId> key_queue;  // as DeduplicationCache::key_queue() was at that moment
  };

  // `ttl_ms`: from the message's header; see DeduplicationCache::enter().
  DeduplicationClaims(std::string value, std::optional<std::int64_t> ttl_ms, Arrival arrival = {});
  ~DeduplicationClaims() { decide(false); }
  DeduplicationClaims(const DeduplicationClaims&) = delete;
  DeduplicationClaims& operator=(const DeduplicationClaims&) = delete;

  // Returns false if the message is a duplicate for this cache.
  bool claim(const std::shared_ptr<DeduplicationCache>& cache);
  // The same answer without a claim. Only values of accepted messages count.
  bool probe(DeduplicationCache& cache);
  // All queues of the message store it, whatever its delivery mode. Call it before decide().
  void note_durable();
  // Makes the caches remember the value, or frees it for a resend. Only the first call counts.
  void decide(bool accepted);

  const std::vector<Claim>& claims() const { return claims_; }
  bool has_key_queue() const;
  // Whether any cache on the route had the value already.
  bool is_duplicate() const { return duplicate_; }
  // False if an original of this duplicate was refused, or is still undecided.
  bool originals_accepted() const;

 private:
  const std::string value_;
  const std::optional<std::int64_t> ttl_ms_;
  Arrival arrival_;
  std::vector<Claim> claims_;
  DeduplicationCache::Accepted accepted_;                // null before the first claim
  std::vector<DeduplicationCache::Accepted> originals_;  // that were undecided at the time
  bool duplicate_ = false;
  bool decided_ = false;
};

}  // namespace leveret::exchange
