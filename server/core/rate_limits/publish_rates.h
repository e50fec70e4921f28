#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "config/model/definitions.h"
#include "server/core/rate_limits/token_bucket.h"

namespace leveret::server {

// The buckets of one user or vhost; null: no limit of that kind.
struct PublishBuckets {
  std::shared_ptr<TokenBucket> messages;
  std::shared_ptr<TokenBucket> bytes;  // of bodies

  friend bool operator==(const PublishBuckets&, const PublishBuckets&) = default;
};

// The publish rate limits of all users and vhosts that have any, shared by all loops. Immutable; a
// reload builds a new one, in which limits that have not changed keep their buckets.
class PublishRates {
 public:
  using ByName = std::unordered_map<std::string, PublishBuckets>;

  PublishRates() = default;
  PublishRates(const config::Definitions& definitions, const PublishRates& before);

  const ByName& users() const { return users_; }
  const ByName& vhosts() const { return vhosts_; }

 private:
  ByName users_;
  ByName vhosts_;
};

}  // namespace leveret::server
