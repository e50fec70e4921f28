#include "server/management/statistics/flows.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace leveret::server {
namespace {

FlowCount depth_count_of(const QueueRow& queue) {
  return queue.state.stream ? FlowCount::kInStreams : FlowCount::kBacklog;
}

}  // namespace

Counts flow_of(const ListedExchange& exchange) {
  Counts flow = exchange.flow ? exchange.flow->counts : Counts();
  flow[FlowCount::kPublished] = exchange.counts[Count::kPublish];
  // Publishers pass their counts on later than the loops, so the difference may be negative.
  const auto received = static_cast<std::uint64_t>(kReceived.of(flow));
  flow[FlowCount::kRouted] = received - std::min(received, flow[FlowCount::kUnmatched]);
  return flow;
}

Counts losses_of(const QueueRow& queue) {
  return queue.state.losses ? queue.state.losses->counts : Counts();
}

std::map<std::string, Counts> flows_by_vhost(const StatsSnapshot& stats) {
  std::map<std::string, Counts> sums;
  for (const ListedExchange& exchange : stats.exchanges)
    sums[exchange.definition.vhost] += flow_of(exchange);
  for (const QueueRow& queue : stats.queues) {
    Counts& sum = sums[queue.vhost()];
    sum += losses_of(queue);
    sum[FlowCount::kEnqueued] += queue.state.counts[Count::kPublish];
    sum[depth_count_of(queue)] += queue.state.counts[Count::kReady];
  }
  return sums;
}

Counts total_flow(const StatsSnapshot& stats) {
  Counts sum;
  for (const ListedExchange& exchange : stats.exchanges) sum += flow_of(exchange);
  for (const QueueRow& queue : stats.queues)
    sum[depth_count_of(queue)] += queue.state.counts[Count::kReady];
  for (const QueueTotals& of_type : stats.node.queues) {
    sum[FlowCount::kEnqueued] += of_type.counts[Count::kPublish];
    sum[FlowCount::kDeadLettersLost] += of_type.lost_dead_letters;
    for (std::size_t why = 0; why < of_type.deaths[0].size(); ++why)
      sum[static_cast<std::size_t>(FlowCount::kRejected) + why] += of_type.deaths[0][why];
  }
  return sum;
}

}  // namespace leveret::server
