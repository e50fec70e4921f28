#include "server/management/api/messages/held_deliveries.h"

#include <utility>

namespace leveret::server {

bool HeldDeliveries::has_room_for(const std::string& user) {
  const Lock lock(mutex_);
  std::size_t count = 0;
  for (auto at = held_.lower_bound({user, "", "", ""});
       at != held_.end() && std::get<0>(at->first) == user; ++at)
    ++count;
  return count < kPerUserMax;
}

void HeldDeliveries::hold(const Key& key, std::unique_ptr<BlockingClient> client) {
  const Lock lock(mutex_);
  held_[key] = {std::move(client), loop_.clock().now_ms() + kHoldMs};
  if (!std::exchange(has_timer_, true)) schedule_expiry();
}

std::unique_ptr<BlockingClient> HeldDeliveries::take(const Key& key) {
  const Lock lock(mutex_);
  const auto entry = held_.extract(key);
  return entry ? std::move(entry.mapped().client) : nullptr;
}

void HeldDeliveries::schedule_expiry() {
  constexpr MonotonicMs kIntervalMs = 1000;
  loop_.post([weak = weak_from_this()](Loop& loop) {
    loop.call_at(loop.now() + kIntervalMs, [weak](Loop&) {
      if (const auto self = weak.lock()) self->expire();
    });
  });
}

void HeldDeliveries::expire() {
  const Lock lock(mutex_);
  std::erase_if(held_, [this](const auto& entry) { return entry.second.until <= loop_.now(); });
  has_timer_ = !held_.empty();
  if (has_timer_) schedule_expiry();
}

}  // namespace leveret::server
