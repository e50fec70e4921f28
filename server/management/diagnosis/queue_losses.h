#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/queues/discards/loss_register.h"
#include "server/management/statistics/stats_snapshot.h"

namespace leveret::server {

// A loss as the operator sees it.
struct ReportedLoss {
  // "unroutable", "full", "dead_letters_lost", "delivery_limit", "rejected", "expired",
  // "queue_deleted" or "undelivered".
  std::string_view trouble() const;
  std::int64_t count() const { return static_cast<std::int64_t>(what.count); }
  // `last` names the exchange of lost dead letters, and may be null.
  std::string text(const QueueLosses* last = nullptr) const;

  Discard what;
  std::int64_t age_ms = 0;  // of the latest message
};

// Leaves out the `expected` reasons, because a policy may have been set after the loss.
std::vector<ReportedLoss> find_losses(const BrokerContext& node, const LossSite& site,
                                      config::DiscardReasons expected);
// Returns a sentence about the discards that `losses` do not cover. It is empty if there are none.
std::string describe_other_discards(DiscardCounts totals, const std::vector<ReportedLoss>& losses);

}  // namespace leveret::server
