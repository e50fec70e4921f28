#pragma once

#include <cstdint>

#include "server/management/statistics/stats_snapshot.h"

namespace leveret::server {

// Predicts what other settings would do to the messages of queues. For a worker thread.
class LossPreview {
 public:
  explicit LossPreview(const BrokerContext& node) : node_(node) {}

  // Counts the messages that would leave the queue at once. A TTL or a byte limit requires reading
  // the messages. Once the budget for that is used up, all ready messages count.
  std::uint64_t lost_of(const QueueRow& queue, const config::QueueSettings& then);
  // Whether the budget is used up, so that counts may be too high.
  bool is_upper_bound() const { return scan_bytes_left_ <= 0; }
  // Whether the queue has no consumer, and would expire sooner.
  static bool expires_sooner(const QueueRow& queue, const config::QueueSettings& then);

 private:
  const BrokerContext& node_;
  std::int64_t scan_bytes_left_ = 64 << 20;
};

}  // namespace leveret::server
