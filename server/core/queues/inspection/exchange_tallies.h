#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "exchange/route_event.h"
#include "exchange/route_snapshot.h"
#include "protocol/base/ids.h"
#include "server/core/counters/flow_counts.h"

namespace leveret::server {

// What one loop has counted at the exchanges of one vhost since the last take(). Counting takes no
// lock, and allocates only for the first message of an exchange or a publisher.
//
// Used on that loop only.
class ExchangeTallies {
 public:
  using Flows = std::map<std::string, ExchangeFlow, std::less<>>;
  using DescribePublisher = std::function<UnroutablePublisher()>;

  // `routes` is the snapshot that has caused the events.
  void count(const exchange::RouteSnapshot& routes, const exchange::RouteEvents& events);
  void count(std::string_view exchange, FlowCount what) { ++tally_of(exchange).counts[what]; }
  DiscardTally& discards(std::string_view exchange) { return tally_of(exchange).discards; }
  RuleMisses& rule_misses(std::string_view exchange) { return tally_of(exchange).rule_misses; }
  // Counts a dropped message and keeps its routing key. describe() is called only if none of the
  // kept keys is from `from`. It is empty if the publisher is not known. See also Discard::because.
  void note_unroutable(std::string_view exchange, std::string_view routing_key, ConnectionId from,
                       const DescribePublisher& describe, MonotonicMs now,
                       std::string_view because = {});

  // Returns the counts by exchange name, and starts again from 0.
  Flows take();

 private:
  struct KeptKey : UnroutableKey {
    ConnectionId from;
    std::uint64_t order = 0;  // higher is newer
  };
  struct Tally {
    Counts counts;
    std::vector<KeptKey> keys;
    DiscardTally discards;
    RuleMisses rule_misses;
  };

  Tally& tally_of(std::string_view exchange);

  std::map<std::string, Tally, std::less<>> by_name_;
  // Points into by_name_. Slots are reused, so this holds for one version of the routes only.
  std::unordered_map<std::uint64_t, Tally*> by_slot_;
  std::uint64_t routes_version_ = 0;
};

// Such an exchange broadcasts, and may be meant to have no subscriber at times.
inline bool is_idle_broadcast(exchange::ExchangeType type, std::size_t bindings) {
  return bindings == 0 &&
         (type == exchange::ExchangeType::kFanout || type == exchange::ExchangeType::kTopic);
}

// Whether a message without a queue was left out on purpose, by an exchange that is a filter.
bool is_filtered(const exchange::RouteEvents& events);

}  // namespace leveret::server
