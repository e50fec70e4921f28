#include "exchange/deduplication.h"

#include <chrono>
#include <utility>

#include "exchange/match_context.h"
#include "protocol/deduplication_value.h"

namespace leveret::exchange {
namespace {

constexpr std::string_view kTtlHeader = "x-cache-ttl";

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
}

void DeduplicationMatcher::remove(const BoundKey& binding) {
  all_.remove(binding);
}

void DeduplicationMatcher::match(const RouteRequest& request, MatchContext& context) const {
  if (const auto value = protocol::deduplication_value(request.headers)) {
    if (request.probe) {
      if (cache_->contains(*value)) return;
    } else {
      const auto ttl = request.headers.find(kTtlHeader);
      if (!cache_->enter(*value, ttl ? ttl->integer() : std::nullopt)) {
        context.duplicate = true;
        return;
      }
      context.deduplications.push_back(cache_.get());
    }
  }
  all_.match(request, context);
}

std::unique_ptr<Matcher> make_deduplication_matcher(const config::DeduplicationSettings& settings) {
  return std::make_unique<DeduplicationMatcher>(
      std::make_shared<DeduplicationCache>(settings, kClock));
}

const TypeDefinition kMessageDeduplicationType{
    [](const ExchangeSpec& spec) -> std::unique_ptr<Matcher> {
      return make_deduplication_matcher(
          config::deduplication_settings(protocol::FieldTable(spec.arguments)));
    },
};

}  // namespace leveret::exchange
