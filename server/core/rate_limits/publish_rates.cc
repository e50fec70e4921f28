#include "server/core/rate_limits/publish_rates.h"

namespace leveret::server {
namespace {

std::shared_ptr<TokenBucket> bucket_for(std::int64_t rate,
                                        const std::shared_ptr<TokenBucket>& before) {
  if (rate <= 0) return nullptr;
  if (before && before->rate() == rate) return before;
  return std::make_shared<TokenBucket>(rate);
}

void add(const std::string& name, const config::PublishLimits& limits,
         const PublishRates::ByName& before, PublishRates::ByName* to) {
  const auto known = before.find(name);
  const PublishBuckets old = known == before.end() ? PublishBuckets{} : known->second;
  PublishBuckets buckets{bucket_for(limits.max_rate, old.messages),
                         bucket_for(limits.max_bytes_rate, old.bytes)};
  if (buckets.messages || buckets.bytes) to->emplace(name, std::move(buckets));
}

}  // namespace

PublishRates::PublishRates(const config::Definitions& definitions, const PublishRates& before) {
  for (const config::UserDefinition& user : definitions.users) {
    add(user.name, user.limits.publish, before.users_, &users_);
  }
  for (const config::VhostDefinition& vhost : definitions.vhosts) {
    add(vhost.name, vhost.limits.publish, before.vhosts_, &vhosts_);
  }
}

}  // namespace leveret::server
