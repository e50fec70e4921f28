#include "exchange/types/deduplication.h"

#include <chrono>
#include <utility>

#include "exchange/match_context.h"
#include "exchange/types/deduplication_claims.h"
#include "protocol/deduplication_value.h"

namespace leveret::exchange {
namespace {

class SteadyClock final : public Clock {
 public:
  MonotonicMs now_ms() const override {
    return ms_of(std::chrono::steady_clock::now().time_since_epoch());
  }
  std::int64_t wall_ms() const override {
    return ms_of(std::chrono::system_clock::now().time_since_epoch());
  }

 private:
  static std::int64_t ms_of(std::chrono::nanoseconds time) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
  }
};

const SteadyClock kClock;

}  // namespace

DeduplicationMatcher::DeduplicationMatcher(std::shared_ptr<DeduplicationCache> cache)
    : cache_(std::move(cache)) {}

std::unique_ptr<Matcher> DeduplicationMatcher::clone() const {
  return std::make_unique<DeduplicationMatcher>(*this);
}

void DeduplicationMatcher::add(const BoundKey& binding) {
  all_.add(binding);
  ++bindings_;
}

void DeduplicationMatcher::remove(const BoundKey& binding) {
  all_.remove(binding);
  --bindings_;
}

void DeduplicationMatcher::match(const RouteRequest& request, MatchContext& context) const {
  if (auto value = protocol::deduplication_value(request.headers)) {
    if (!context.claims) {
      context.claims = std::make_shared<DeduplicationClaims>(
          std::move(*value), own_cache_ttl(request.headers), Arrival::of(request));
    }
    // Without bindings the message is unroutable here, even if an alternate exchange takes it.
    const bool only_looks = request.probe || bindings_ == 0;
    const bool passes = request.deduplicate_later || (only_looks ? context.claims->probe(*cache_)
                                                                 : context.claims->claim(cache_));
    if (!passes) return;
  }
  all_.match(request, context);
}

std::shared_ptr<DeduplicationCache> make_deduplication_cache(protocol::FieldTable arguments) {
  return std::make_shared<DeduplicationCache>(config::deduplication_settings(arguments), kClock);
}

const TypeDefinition kMessageDeduplicationType{
    [](const ExchangeSpec& spec) -> std::unique_ptr<Matcher> {
      return std::make_unique<DeduplicationMatcher>(
          spec.cache ? spec.cache : make_deduplication_cache(protocol::FieldTable(spec.arguments)));
    },
};

}  // namespace leveret::exchange
