#pragma once

#include <memory>

#include "exchange/matcher.h"
#include "exchange/types/deduplication_cache.h"
#include "exchange/types/fanout.h"

namespace leveret::exchange {

// x-message-deduplication: every destination, whatever the key, unless the message's
// x-deduplication-header has a value that came before. The header x-cache-ttl says for how many
// milliseconds the value is remembered, if not as long as the exchange's argument says. Clones
// share the cache. A message only claims its value here; see DeduplicationClaims. Arrival has the
// cases in which a known value passes.
class DeduplicationMatcher final : public Matcher {
 public:
  explicit DeduplicationMatcher(std::shared_ptr<DeduplicationCache> cache);

  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;
  bool looks_beyond_keys() const override { return true; }

 private:
  FanoutMatcher all_;
  std::size_t bindings_ = 0;
  std::shared_ptr<DeduplicationCache> cache_;
};

// An empty cache for an exchange with these arguments, on the system's monotonic clock.
std::shared_ptr<DeduplicationCache> make_deduplication_cache(protocol::FieldTable arguments);

}  // namespace leveret::exchange
