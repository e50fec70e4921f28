#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "config/model/access.h"
#include "server/core/clients/connection_state.h"
#include "server/core/counters/counts.h"
#include "server/core/counters/histogram.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

struct ConnectionTotals {
  Counts published;
  std::uint64_t published_for_confirm = 0;
  SizeHistogram sizes;
  Counts churn;  // NodeCounts of connections and channels
  SocketCounts sockets;
};

// The totals of one loop's connections since the start. A channel adds its counts only now and
// then.
class ConnectionCounters {
 public:
  void add_published(const std::string& vhost, const std::string& exchange, const Counts& counts,
                     bool for_confirm);
  // Sends what was added for each exchange to the control loop, which has the exchanges.
  void send_exchange_counts(Loop& from);

  void note_short_connection(ShortConnection visit) {
    constexpr std::size_t kKept = 100;
    if (short_connections.size() == kKept) short_connections.pop_front();
    short_connections.push_back(std::move(visit));
  }

  ConnectionTotals totals;
  // Connections that have published since their last report(), and so have counts to pass on. Some
  // may have ended or moved. The caller that asks them for a report empties the list.
  std::vector<ConnectionId> publishers;
  std::deque<ShortConnection> short_connections;

 private:
  config::NameMap<config::NameMap<Counts>> by_exchange_;
};

// Gives the LossRegister what the exchanges have discarded since the last send_exchange_counts().
// REQUIRES: all loops have ended.
void record_last_exchange_discards(Loops& loops);

}  // namespace leveret::server
