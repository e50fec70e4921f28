#include "server/core/queues/inspection/exchange_tallies.h"

#include <algorithm>
#include <utility>

namespace leveret::server {

ExchangeTallies::Tally& ExchangeTallies::tally_of(std::string_view exchange) {
  const auto at = by_name_.find(exchange);
  return at != by_name_.end() ? at->second : by_name_[std::string(exchange)];
}

void ExchangeTallies::count(const exchange::RouteSnapshot& routes,
                            const exchange::RouteEvents& events) {
  if (std::exchange(routes_version_, routes.version()) != routes.version()) by_slot_.clear();
  for (const exchange::RouteEvent& event : events) {
    Tally*& tally = by_slot_[event.exchange.value];
    if (tally == nullptr)
      tally = &tally_of((*routes.tables().exchanges.find(event.exchange))->name.view());
    const bool came_in = event.kind == exchange::RouteEvent::Kind::kForwarded;
    ++tally->counts[came_in ? FlowCount::kFromExchanges : FlowCount::kUnmatched];
  }
}

void ExchangeTallies::note_unroutable(std::string_view exchange, std::string_view routing_key,
                                      ConnectionId from, const DescribePublisher& describe,
                                      MonotonicMs now, std::string_view because) {
  Tally& tally = tally_of(exchange);
  tally.discards.add(
      {.reason = DiscardReason::kUnroutable,
       .because = exchange.empty() ? "the routing key is not the name of a queue" : because});
  const std::uint64_t order = ++tally.counts[FlowCount::kUnroutable];
  std::vector<KeptKey>& keys = tally.keys;
  auto entry = std::find_if(keys.begin(), keys.end(), [&](const KeptKey& it) {
    return it.from == from && it.routing_key == routing_key;
  });
  if (entry == keys.end()) {
    if (keys.size() < ExchangeFlow::kKeysKept) keys.emplace_back();
    entry = std::min_element(keys.begin(), keys.end(),
                             [](const KeptKey& a, const KeptKey& b) { return a.order < b.order; });
    const auto known = std::find_if(keys.begin(), keys.end(), [from](const KeptKey& it) {
      return it.from == from && it.publisher;
    });
    if (known != keys.end()) {
      entry->publisher = known->publisher;
    } else {
      entry->publisher = describe ? std::make_shared<UnroutablePublisher>(describe()) : nullptr;
    }
    entry->from = from;
    entry->routing_key.assign(routing_key);
    entry->count = 0;
  }
  ++entry->count;
  entry->last_at = now;
  entry->order = order;
}

ExchangeTallies::Flows ExchangeTallies::take() {
  Flows flows;
  for (auto& [name, tally] : by_name_) {
    std::sort(tally.keys.begin(), tally.keys.end(),
              [](const KeptKey& a, const KeptKey& b) { return a.order > b.order; });
    flows[name] = {tally.counts,
                   {tally.keys.begin(), tally.keys.end()},
                   std::move(tally.discards),
                   std::move(tally.rule_misses)};
  }
  by_slot_.clear();
  by_name_.clear();
  return flows;
}

bool is_filtered(const exchange::RouteEvents& events) {
  return std::any_of(events.begin(), events.end(), [](const exchange::RouteEvent& event) {
    return event.kind == exchange::RouteEvent::Kind::kFiltered;
  });
}

}  // namespace leveret::server
