#pragma once

#include <cstdint>
#include <string>

#include "config/access.h"
#include "server/counts/counts.h"
#include "server/counts/histogram.h"
#include "server/loop/loop.h"

namespace leveret::server {

struct SessionTotals {
  Counts published;
  std::uint64_t published_for_confirm = 0;
  SizeHistogram sizes;
  Counts churn;  // NodeCounts of connections and channels
};

// What the sessions of one loop have done since the start, as far as they have passed it on.
class SessionTally {
 public:
  void add_published(const std::string& vhost, const std::string& exchange, const Counts& counts,
                     bool for_confirm);
  // Sends what was added for each exchange to the control loop, which has the exchanges.
  void tell_exchanges(Loop& from);

  SessionTotals totals;

 private:
  config::NameMap<config::NameMap<Counts>> by_exchange_;
};

}  // namespace leveret::server
