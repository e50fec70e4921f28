#include "server/management/statistics/flows.h"

#include <algorithm>
#include <cstdint>

namespace leveret::server {

Counts flow_of(const Counts& of_exchange, const ExchangeFlow* counted) {
  Counts flow = counted != nullptr ? counted->counts : Counts();
  flow[FlowCount::kPublished] = of_exchange[Count::kPublish];
  // Publishers pass their counts on later than the loops, so the difference may be negative.
  const auto received = static_cast<std::uint64_t>(kReceived.of(flow));
  flow[FlowCount::kRouted] = received - std::min(received, flow[FlowCount::kUnmatched]);
  return flow;
}

Counts flow_of(const ListedExchange& exchange) {
  return flow_of(exchange.counts, exchange.flow.get());
}

Counts losses_of(const QueueRow& queue) {
  return queue.state.losses ? queue.state.losses->counts : Counts();
}

}  // namespace leveret::server
