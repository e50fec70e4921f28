#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "protocol/base/clock.h"
#include "server/core/clients/consume/unacked_deliveries.h"

namespace leveret::server {

struct AckWatch {
  std::int64_t timeout_ms = 0;
  std::string consumer_tag;  // empty: a get
  std::string queue;
};

struct OverdueDelivery {
  std::uint64_t delivery_tag = 0;
  AckWatch watch;
  ConsumerKey consumer = 0;
  std::uint64_t transaction = 0;  // the open one that has its settlement
};

// The times within which the deliveries of one channel must be acknowledged.
class AckTimeouts {
 public:
  // Also applies to earlier deliveries. The key 0 stands for gets, and the timeout 0 for none.
  void watch(ConsumerKey key, const QueueId& queue, AckWatch terms);
  // Forgets the timeouts for which is_gone(ConsumerKey) is true.
  template <typename IsGone>
  void forget_if(IsGone is_gone) {
    std::erase_if(watches_, [&](const auto& item) { return is_gone(item.first.first); });
  }

  // Empty if the delivery still has time.
  std::optional<OverdueDelivery> check(MonotonicMs now,
                                       const UnackedDeliveries::Entry& entry) const;
  // The oldest delivery whose time is over.
  std::optional<OverdueDelivery> find_overdue(MonotonicMs now,
                                              const UnackedDeliveries& unacked) const;
  // How often to check: a tenth of the shortest timeout, and at least once a second.
  MonotonicMs interval_ms() const;

 private:
  std::int64_t shortest_ms() const;

  std::map<std::pair<ConsumerKey, QueueId>, AckWatch> watches_;
};

}  // namespace leveret::server
