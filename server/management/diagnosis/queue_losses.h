#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/management/statistics/stats_snapshot.h"
#include "server/management/statistics/trend.h"

namespace leveret::server {

// Messages that a queue has lost in the last minute for one reason.
struct QueueLoss {
  // "full", "dead_letters_lost", "delivery_limit", "rejected" or "expired".
  std::string_view trouble;
  std::int64_t count = 0;
};

// Leaves out the drops that the queue's settings plainly intend. `losses` is History::losses_of().
std::vector<QueueLoss> find_losses(const QueueRow& queue, const Trend& losses);
std::string describe_loss(const QueueRow& queue, const QueueLoss& loss);

}  // namespace leveret::server
