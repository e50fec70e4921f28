#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "config/model/access.h"
#include "server/core/counters/counts.h"
#include "server/core/counters/histogram.h"
#include "server/frontends/amqp/session_state.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

struct SessionTotals {
  Counts published;
  std::uint64_t published_for_confirm = 0;
  SizeHistogram sizes;
  Counts churn;  // NodeCounts of connections and channels
  SocketCounts sockets;
};

// What the sessions of one loop have done since the start, as far as they have passed it on.
class SessionTally {
 public:
  void add_published(const std::string& vhost, const std::string& exchange, const Counts& counts,
                     bool for_confirm);
  // Sends what was added for each exchange to the control loop, which has the exchanges.
  void tell_exchanges(Loop& from);

  void note_brief_visit(BriefVisit visit) {
    constexpr std::size_t kKept = 100;
    if (brief_visits.size() == kKept) brief_visits.pop_front();
    brief_visits.push_back(std::move(visit));
  }

  SessionTotals totals;
  // Sessions that have published since their last report(), and so have counts to pass on. Some may
  // have gone or moved. Whoever asks them for that report empties the list.
  std::vector<ConnectionId> publishers;
  std::deque<BriefVisit> brief_visits;

 private:
  config::NameMap<config::NameMap<Counts>> by_exchange_;
};

}  // namespace leveret::server
