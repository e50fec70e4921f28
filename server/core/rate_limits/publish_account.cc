#include "server/core/rate_limits/publish_account.h"

#include <algorithm>
#include <utility>

#include "server/runtime/loop/loop.h"

namespace leveret::server {
namespace {

// Batches that a loop may lease at once, a bucket's burst in all.
constexpr std::size_t kSharesMax = 10;

}  // namespace

void RateLease::reserve(std::int64_t tokens, MonotonicMs now) {
  if (tokens <= reserved_) return;
  const std::int64_t more = std::max(tokens - reserved_, bucket_->batch());
  ready_at_ = bucket_->reserve(more, now);
  reserved_ += more;
}

bool RateLease::ready(MonotonicMs now, std::size_t waiting) {
  if (balance_ > 0) return true;
  if (reserved_ == 0) {
    const auto shares = static_cast<std::int64_t>(std::clamp<std::size_t>(waiting, 1, kSharesMax));
    reserve(bucket_->batch() * shares, now);
  }
  if (now < ready_at_) return false;
  // The reservation covers the debt, which was added to it when it was made.
  balance_ += std::exchange(reserved_, 0);
  return balance_ > 0;
}

PublishAccount::PublishAccount(Loop& loop, std::string owner, const PublishBuckets& buckets,
                               OnTokens on_tokens)
    : loop_(loop), owner_(std::move(owner)), on_tokens_(std::move(on_tokens)) {
  if (buckets.messages) messages_.emplace(buckets.messages);
  if (buckets.bytes) bytes_.emplace(buckets.bytes);
}

bool PublishAccount::has(const PublishBuckets& buckets) const {
  loop_.assert_home();
  return (messages_ ? messages_->bucket() : nullptr) == buckets.messages &&
         (bytes_ ? bytes_->bucket() : nullptr) == buckets.bytes;
}

void PublishAccount::charge(std::uint64_t body_bytes) {
  loop_.assert_home();
  if (messages_) messages_->charge(1, loop_.now());
  if (bytes_) bytes_->charge(static_cast<std::int64_t>(body_bytes), loop_.now());
}

bool PublishAccount::ready(std::size_t waiting) {
  const MonotonicMs now = loop_.now();
  return (!messages_ || messages_->ready(now, waiting)) && (!bytes_ || bytes_->ready(now, waiting));
}

bool PublishAccount::admit(ConnectionId connection) {
  loop_.assert_home();
  // Nobody overtakes those that wait.
  if ((waiting_.empty() || serving_) && ready(waiting_.size() + 1)) return true;
  waiting_.push_back(connection);
  arm();
  return false;
}

void PublishAccount::serve() {
  for (std::size_t left = waiting_.size(); left > 0 && ready(waiting_.size()); --left) {
    const ConnectionId next = waiting_.front();
    waiting_.pop_front();
    serving_ = true;
    on_tokens_(next);
    serving_ = false;
  }
  arm();
}

void PublishAccount::arm() {
  if (armed_ || serving_ || waiting_.empty()) return;
  armed_ = true;
  const MonotonicMs now = loop_.now();
  MonotonicMs at = now;
  if (messages_ && !messages_->ready(now, waiting_.size())) at = messages_->ready_at();
  if (bytes_ && !bytes_->ready(now, waiting_.size())) at = std::max(at, bytes_->ready_at());
  loop_.call_at(at, [weak = weak_from_this()](Loop&) {
    const auto account = weak.lock();
    if (!account) return;
    account->armed_ = false;
    account->serve();
  });
}

void PublishAccounts::renew(const PublishRates::ByName& rates, const char* kind, ByName* accounts) {
  ByName fresh;
  for (const auto& [name, buckets] : rates) {
    auto& account = fresh[name];
    const auto known = accounts->find(name);
    if (known != accounts->end() && known->second->has(buckets)) {
      account = known->second;
      account->forget_waiting();
      continue;
    }
    const std::string owner = std::string(kind) + " '" + name + "'";
    account = std::make_shared<PublishAccount>(loop_, owner, buckets, on_tokens_);
  }
  accounts->swap(fresh);
}

void PublishAccounts::install(const PublishRates& rates) {
  loop_.assert_home();
  renew(rates.users(), "user", &users_);
  renew(rates.vhosts(), "vhost", &vhosts_);
}

}  // namespace leveret::server
