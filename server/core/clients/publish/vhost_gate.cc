#include "server/core/clients/publish/vhost_gate.h"

#include <algorithm>
#include <utility>

#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/vhost_quota.h"
#include "server/core/clients/socket/socket_connection.h"

namespace leveret::server {

VhostGate::VhostGate(Connection& connection, std::shared_ptr<VhostQuota> quota, bool is_blocked)
    : connection_(connection), quota_(std::move(quota)), is_blocked_(is_blocked) {
  quota_->add(connection.id());
}

bool VhostGate::review(bool has_published) {
  if (!quota_->is_counted()) return false;
  const bool was_blocked = is_blocked_;
  if (!quota_->is_full()) {
    is_blocked_ = false;
    allowance_ = spent_ = prelude_ = 0;
    prelude_budget_ = kPreludeBytesMax;
  } else if (has_published) {
    // An idle worker is left alone, because some clients disconnect when they stay blocked.
    is_blocked_ = !is_exempt() && (is_blocked_ || !has_consumers());
  }
  return is_blocked_ != was_blocked;
}

bool VhostGate::admit() {
  if (quota_->is_counted()) is_blocked_ = quota_->is_full() && !is_exempt();
  if (is_blocked_) {
    waits_since_round_ = quota_->round();
    return false;
  }
  if (waits_since_round_ && *waits_since_round_ < quota_->round()) return true;
  if (quota_->has_room_below(quota_->is_full() ? ceiling() : quota_->limit().max_bytes))
    return true;
  waits_since_round_ = quota_->round();
  quota_->await_count(connection_.id());
  return false;
}

void VhostGate::charge(std::uint64_t body_bytes) {
  quota_->charge(body_bytes);
  last_body_bytes_ = body_bytes;
  waits_since_round_.reset();
  if (!quota_->is_full()) return;
  // Empty messages must use up an allowance, too.
  const auto bytes = static_cast<std::int64_t>(body_bytes) + 1;
  if (spent_ < allowance_) {
    spent_ += bytes;
  } else if (prelude_ > 0) {
    prelude_ -= bytes;
    prelude_budget_ -= bytes;
  }
}

void VhostGate::charge_copies(std::size_t queues) {
  if (queues > 1) quota_->charge(last_body_bytes_ * (queues - 1));
}

std::uint64_t VhostGate::credit_max(std::uint64_t message_bytes) const {
  if (message_bytes == 0) return 1;
  // A link may keep twice this credit, and several links share the room.
  constexpr std::int64_t kParts = 8;
  const std::int64_t room =
      quota_->is_full() ? allowance_ - spent_ : quota_->limit().max_bytes - quota_->bytes();
  const auto part = static_cast<std::uint64_t>(std::max<std::int64_t>(room, 0) / kParts);
  return std::max<std::uint64_t>(part / message_bytes, 1);
}

void VhostGate::note_consumer_behind(std::size_t bytes) {
  prelude_ = std::min(static_cast<std::int64_t>(bytes), prelude_budget_);
  if (quota_->is_full() && is_exempt()) connection_.go_on_later();
}

bool VhostGate::is_exempt() {
  // Its acks are on another connection.
  if (connection_.client().moves_within_vhost()) return quota_->bytes() < ceiling();
  if (spent_ >= allowance_) renew_allowance();
  return (spent_ < allowance_ || prelude_ > 0) && quota_->bytes() < ceiling();
}

void VhostGate::renew_allowance() {
  std::uint64_t held = 0;
  std::uint64_t finished = rejections_;
  for (ListedChannel& listed : connection_.channel_list()) {
    auto& channel = static_cast<ClientConsumers&>(listed);
    held += channel.unacked().size();
    for (const ClientConsumers::Deferred& pending : channel.deferred())
      held += pending.entries.size();
    finished += channel.counts()[Count::kAck] + channel.counts()[Count::kGetNoAck];
  }
  if (finished > std::exchange(finished_jobs_, finished)) {
    spent_ = 0;
    // Some workers acknowledge a job before they publish its result.
    held = std::max<std::uint64_t>(held, 1);
  }
  const std::int64_t each = allowance_per_job();
  allowance_ = each * std::min(static_cast<std::int64_t>(held), ceiling() / each + 1);
}

std::int64_t VhostGate::allowance_per_job() const {
  constexpr std::int64_t kBytesMin = std::int64_t{2} << 20;
  return std::max(quota_->limit().max_bytes / 4, kBytesMin);
}

// Workers that make the vhost grow stop first, which leaves room for those that make it shrink.
std::int64_t VhostGate::ceiling() const {
  constexpr std::int64_t kStepMin = std::int64_t{64} << 20;
  const auto* socket = dynamic_cast<const SocketConnection*>(&connection_);
  const std::int64_t steps = socket != nullptr && socket->mostly_receives() ? 2 : 1;
  return quota_->bytes_when_full() + steps * std::max(quota_->bytes_when_full(), kStepMin);
}

bool VhostGate::has_consumers() const {
  return std::ranges::any_of(connection_.channel_list(), [](const ListedChannel& listed) {
    return !static_cast<const ClientConsumers&>(listed).all().empty();
  });
}

}  // namespace leveret::server
