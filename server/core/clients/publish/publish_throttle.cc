#include "server/core/clients/publish/publish_throttle.h"

#include <algorithm>
#include <utility>

namespace leveret::server {
namespace {

// While an alarm is on, a larger message is not begun, and no more than this is taken of others.
constexpr std::int64_t kContentInAlarm = std::int64_t{1024} * 1024;
// This much more is taken on each tick. Incomplete messages may hold the very memory that the alarm
// is about, and that memory is freed only after they are complete.
constexpr std::int64_t kContentPerTick = std::int64_t{64} * 1024;

}  // namespace

void PublishThrottle::set_alarm(bool on) {
  alarm_ = on;
  if (!on) content_taken_ = 0;
  review();
}

void PublishThrottle::set_quota(Connection& connection, const std::shared_ptr<VhostQuota>& quota) {
  if (!quota) {
    gate_.reset();
  } else if (!gate_ || &gate_->quota() != quota.get()) {
    gate_ = std::make_unique<VhostGate>(connection, quota, gate_ && gate_->is_blocked());
  }
  if (gate_) gate_->review(has_published());
  review();
}

bool PublishThrottle::set_accounts(PublishAccount* user, PublishAccount* vhost) {
  accounts_ = {user, vhost};
  review();
  return std::exchange(slowed_by_, nullptr) != nullptr;
}

void PublishThrottle::review() {
  watches_ = alarm_ || gate_ || accounts_[0] != nullptr || accounts_[1] != nullptr;
}

bool PublishThrottle::tick() {
  if (!holds_ || content_taken_ < kContentInAlarm) return false;
  content_taken_ -= kContentPerTick;
  return true;
}

PublishThrottle::Verdict PublishThrottle::hold(Verdict verdict) {
  holds_ = true;
  // The client is told of the alarm even if this is its first message.
  if (is_stopped()) role_ = std::max(role_, Role::kPublisher);
  return verdict;
}

PublishThrottle::Verdict PublishThrottle::admit_message() {
  if (alarm_ || slowed_by_ != nullptr || (gate_ && !gate_->admit())) return hold();
  for (PublishAccount* account : accounts_) {
    if (account == nullptr || account->admit(connection_)) continue;
    slowed_by_ = account;
    ++times_slowed_;
    return hold(Verdict::kSlowed);
  }
  return Verdict::kPass;
}

PublishThrottle::Verdict PublishThrottle::admit_body_size(std::uint64_t bytes) {
  return alarm_ && bytes > kContentInAlarm ? hold() : Verdict::kPass;
}

PublishThrottle::Verdict PublishThrottle::admit_body_part(std::size_t bytes) {
  if (!alarm_) return Verdict::kPass;
  if (content_taken_ >= kContentInAlarm) return hold();
  content_taken_ += static_cast<std::int64_t>(bytes);
  return Verdict::kPass;
}

std::uint64_t PublishThrottle::credit_max(std::uint64_t message_bytes) const {
  if (is_stopped()) return 0;
  // Enough to reach the limit over a slow network, and less than a bucket's burst.
  constexpr std::uint64_t kBatches = 5;
  const auto tokens_of = [](const TokenBucket& bucket) {
    return bucket.batch() == 1 ? 1 : kBatches * static_cast<std::uint64_t>(bucket.batch());
  };
  std::uint64_t most = gate_ ? gate_->credit_max(message_bytes) : UINT64_MAX;
  for (const PublishAccount* account : accounts_) {
    if (account == nullptr) continue;
    const PublishBuckets buckets = account->buckets();
    if (buckets.messages) most = std::min(most, tokens_of(*buckets.messages));
    if (buckets.bytes)
      most = std::min(most, message_bytes == 0 ? 0 : tokens_of(*buckets.bytes) / message_bytes);
  }
  return std::max<std::uint64_t>(most, 1);
}

void PublishThrottle::charge(std::uint64_t body_bytes) {
  role_ = std::max(role_, Role::kPublisher);
  if (gate_) gate_->charge(body_bytes);
  for (PublishAccount* account : accounts_) {
    if (account != nullptr) account->charge(body_bytes);
  }
}

PublishThrottle::Notice PublishThrottle::take_notice() {
  if (!has_published() || is_blocked() == is_stopped()) return Notice::kNone;
  role_ = is_stopped() ? Role::kBlocked : Role::kPublisher;
  return is_blocked() ? Notice::kBlocked : Notice::kUnblocked;
}

}  // namespace leveret::server
