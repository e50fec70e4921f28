#include "server/core/clients/consume/ack_timeouts.h"

#include <algorithm>

namespace leveret::server {

void AckTimeouts::watch(ConsumerKey key, const QueueId& queue, AckWatch terms) {
  if (terms.timeout_ms == 0) {
    watches_.erase({key, queue});
  } else {
    watches_[{key, queue}] = std::move(terms);
  }
}

std::int64_t AckTimeouts::shortest_ms() const {
  std::int64_t shortest = INT64_MAX;
  for (const auto& [source, terms] : watches_) shortest = std::min(shortest, terms.timeout_ms);
  return shortest;
}

std::optional<OverdueDelivery> AckTimeouts::check(MonotonicMs now,
                                                  const UnackedDeliveries::Entry& entry) const {
  const std::int64_t age_ms = static_cast<std::uint32_t>(now) - entry.delivered_at;
  const auto at = watches_.find({entry.consumer, entry.queue});
  if (at == watches_.end() || age_ms < at->second.timeout_ms) return std::nullopt;
  return OverdueDelivery{entry.tag, at->second, entry.consumer};
}

std::optional<OverdueDelivery> AckTimeouts::find_overdue(MonotonicMs now,
                                                         const UnackedDeliveries& unacked) const {
  const std::int64_t shortest = shortest_ms();
  std::optional<OverdueDelivery> overdue;
  unacked.find_oldest([&](const UnackedDeliveries::Entry& entry) {
    const std::int64_t age_ms = static_cast<std::uint32_t>(now) - entry.delivered_at;
    // All later deliveries are younger.
    if (age_ms < shortest) return true;
    overdue = check(now, entry);
    return overdue.has_value();
  });
  return overdue;
}

MonotonicMs AckTimeouts::interval_ms() const {
  return std::clamp<MonotonicMs>(shortest_ms() / 10, 10, 1000);
}

}  // namespace leveret::server
