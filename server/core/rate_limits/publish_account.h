#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "server/core/rate_limits/publish_rates.h"

namespace leveret::server {

class Loop;

// A connection that was not admitted may ask again.
using OnTokens = std::function<void(ConnectionId)>;

// What one loop holds of a bucket: tokens it has leased, and a batch that it has reserved.
//
// The balance may become negative: what a message costs is known when it is whole, and then it is
// taken. Such a debt is put to the bucket at once, so that it counts on all loops, and paid before
// anything else passes here.
class RateLease {
 public:
  explicit RateLease(std::shared_ptr<TokenBucket> bucket) : bucket_(std::move(bucket)) {}

  // Whether something may pass now; if not, it is worth asking again at ready_at(). `waiting`: how
  // many share what is leased; the more they are, the more is leased at a time, so that loops get
  // about what their connections are due.
  bool ready(MonotonicMs now, std::size_t waiting = 1);
  MonotonicMs ready_at() const { return ready_at_; }
  void charge(std::int64_t tokens, MonotonicMs now) {
    balance_ -= tokens;
    if (balance_ < 0) reserve(1 - balance_, now);
  }
  const std::shared_ptr<TokenBucket>& bucket() const { return bucket_; }

 private:
  // Adds to what is reserved until that is enough.
  void reserve(std::int64_t tokens, MonotonicMs now);

  std::shared_ptr<TokenBucket> bucket_;
  std::int64_t balance_ = 0;
  std::int64_t reserved_ = 0;  // 0: nothing is on its way
  MonotonicMs ready_at_ = 0;
};

// The publish rate limits of one user or vhost on one loop, and the connections that wait for them,
// which are served in turn.
//
// Home loop: the one given. Lifetime: owned by the loop's PublishAccounts.
class PublishAccount : public std::enable_shared_from_this<PublishAccount> {
 public:
  PublishAccount(Loop& loop, std::string owner, const PublishBuckets& buckets, OnTokens on_tokens);

  // Whether this connection may publish a message now. If not, on_tokens() is called
  // when it may ask again.
  bool admit(ConnectionId connection);
  // A message with that much body passed.
  void charge(std::uint64_t body_bytes);

  // "user 'app'".
  const std::string& owner() const { return owner_; }
  bool has(const PublishBuckets& buckets) const;
  // For a sender that is no connection, and may wait on a thread of its own.
  PublishBuckets buckets() const {
    return {messages_ ? messages_->bucket() : nullptr, bytes_ ? bytes_->bucket() : nullptr};
  }
  // Nobody waits any more.
  void forget_waiting() { waiting_.clear(); }

 private:
  // waiting: how many connections would like to publish.
  bool ready(std::size_t waiting);
  void serve();
  void arm();

  Loop& loop_;
  const std::string owner_;
  const OnTokens on_tokens_;
  std::optional<RateLease> messages_;
  std::optional<RateLease> bytes_;
  std::deque<ConnectionId> waiting_;
  bool serving_ = false;
  bool armed_ = false;
};

// All accounts of one loop.
//
// Home loop: the one given.
class PublishAccounts {
 public:
  PublishAccounts(Loop& loop, OnTokens on_tokens) : loop_(loop), on_tokens_(std::move(on_tokens)) {}

  // Accounts whose limits have changed are made anew, and nobody waits for one any more: every
  // session is to look for its accounts again before anything else.
  void install(const PublishRates& rates);

  // Null: no limit. Valid until the next install().
  PublishAccount* find_user(const std::string& name) const { return find(users_, name); }
  PublishAccount* find_vhost(const std::string& name) const { return find(vhosts_, name); }

 private:
  using ByName = std::unordered_map<std::string, std::shared_ptr<PublishAccount>>;

  static PublishAccount* find(const ByName& accounts, const std::string& name) {
    const auto at = accounts.find(name);
    return at == accounts.end() ? nullptr : at->second.get();
  }
  void renew(const PublishRates::ByName& rates, const char* kind, ByName* accounts);

  Loop& loop_;
  const OnTokens on_tokens_;
  ByName users_;
  ByName vhosts_;
};

}  // namespace leveret::server
