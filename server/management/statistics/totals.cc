#include "server/management/statistics/totals.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "server/core/clients/connection.h"
#include "server/core/clients/loop_connections.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/management/statistics/batches.h"
#include "server/management/statistics/flows.h"

namespace leveret::server {
namespace {

void visit_all_connections(BrokerContext& node, const ObjectVisitors& visitors) {
  // All ids come first, so that a connection which moves to a later loop is not counted twice.
  std::vector<std::vector<ConnectionId>> ids(node.loops.count());
  for (std::uint16_t i = 0; i < node.loops.count(); ++i)
    call_on(node.loops.at(i), [&](Loop& home) { ids[i] = connections_of(home).ids(); });
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    Loop& home = node.loops.at(i);
    visit_in_batches(home, ids[i], [&](ConnectionId id) {
      Connection* connection = connections_of(home).find(id);
      const auto state = connection == nullptr ? std::nullopt : connection->report();
      if (state && visitors.connection) visitors.connection(*state);
      return state ? 1 + state->channels.size() : 1;
    });
  }
}

void visit_queues_of(Loop& home, const ObjectVisitors& visitors) {
  constexpr std::size_t kBatch = 1024;
  const auto visit = [&visitors](QueueHost& host) {
    if (is_key_queue(host.identity().name)) return;
    const auto& visitor =
        host.settings().holds_discards ? visitors.discarded_queue : visitors.queue;
    const QueueState state = host.report(/*with_details=*/false);
    if (visitor) visitor(host, state);
  };
  std::size_t position = 0;
  for (bool has_more = true; has_more;) {
    call_on(home, [&](Loop&) { has_more = queues_of(home).for_some(&position, kBatch, visit); });
    if (visitors.after_queue_batch) visitors.after_queue_batch();
  }
}

// A published message is already counted at its exchange, so sums must not count it again.
void add_without_publishes(const Counts& of_queue, Counts* sum) {
  *sum += of_queue;
  (*sum)[Count::kPublish] -= of_queue[Count::kPublish];
}

void add_to_vhost(const QueueState& queue, VhostSums& sums) {
  add_without_publishes(queue.counts, &sums.counts);
  sums.consumers += queue.depth.consumers;
  if (queue.losses) sums.flow += queue.losses->counts;
  sums.flow[FlowCount::kEnqueued] += queue.counts[Count::kPublish];
  sums.flow[queue.stream ? FlowCount::kInStreams : FlowCount::kBacklog] += queue.depth.ready;
}

void add_to_vhost(const ExchangeCounts& exchange, VhostSums& sums) {
  if (sums.exchanges++ == 0)
    sums.queues = exchange.vhost.queues.size() - exchange.vhost.key_queue_count();
  sums.counts += exchange.counts;
  sums.flow += flow_of(exchange.counts, exchange.flow);
}

}  // namespace

void visit_objects(BrokerContext& node, const ObjectVisitors& visitors) {
  visit_all_connections(node, visitors);
  collect_exchange_counts(node);
  for (std::uint16_t i = 0; i < node.loops.count(); ++i)
    visit_queues_of(node.loops.at(i), visitors);
  ListCursor cursor;
  do {
    // Even without a visitor, this waits until the control loop has the counts of the exchanges.
    call_on(node.loops.control(), [&](Loop& loop) {
      if (visitors.exchange) visit_exchanges(loop.part<Control>(), &cursor, visitors.exchange);
    });
  } while (cursor.has_more());
}

void QueueSums::add(const QueueState& queue) {
  state.counts[Count::kReady] = state.depth.ready += queue.depth.ready;
  state.counts[Count::kUnacked] = state.depth.unacked += queue.depth.unacked;
  state.depth.ready_bytes += queue.depth.ready_bytes;
  state.depth.unacked_bytes += queue.depth.unacked_bytes;
  state.depth.paged += queue.depth.paged;
  state.depth.offloaded += queue.depth.offloaded;
  state.depth.consumers += queue.depth.consumers;
  state.persistent += queue.persistent;
  state.memory += queue.memory;
  if (queue.messages() > 0) {
    paged_bytes += queue.bytes_of(queue.depth.on_disk_only());
    persistent_bytes += queue.bytes_of(queue.persistent);
  }
  if (!queue.stream) return;
  stream_segments += queue.stream->segments;
  stream_lag += queue.stream->greatest_lag();
}

void ClientSums::add(const ConnectionState& connection) {
  ++connections;
  output_bytes += connection.output_bytes;
  channels += connection.channels.size();
  OfProtocol& of_protocol = protocols[connection.protocol.metric_label];
  for (const ChannelState& channel : connection.channels) {
    consumers += channel.consumers.size();
    unacked += channel.counts[Count::kUnacked];
    unconfirmed += channel.unconfirmed;
    uncommitted += channel.uncommitted;
    acks_uncommitted += channel.acks_uncommitted;
    prefetch += channel.prefetch;
    oldest_unacked_ms = std::max(oldest_unacked_ms, channel.oldest_unacked_ms);
    if (channel.counts[Count::kPublish] > 0) ++of_protocol.publishers;
    of_protocol.consumers += channel.consumers.size();
  }
}

ObjectSums::ObjectSums(BrokerContext& node, const ObjectVisitors& also) {
  // Neighbouring objects usually have the same vhost.
  auto last = vhosts.end();
  const auto sums_of = [&](const std::string& vhost) -> VhostSums& {
    if (last == vhosts.end() || last->first != vhost) last = vhosts.try_emplace(vhost).first;
    return last->second;
  };
  ObjectVisitors visitors = also;
  visitors.connection = [&](const ConnectionState& connection) {
    clients.add(connection);
    sums_of(connection.vhost).counts += connection.counts;
    if (also.connection) also.connection(connection);
  };
  visitors.queue = [&](QueueHost& host, const QueueState& state) {
    queues.add(state);
    VhostSums& sums = sums_of(host.identity().vhost);
    add_to_vhost(state, sums);
    sums.message_bytes += message_bytes_of(host);
    if (also.queue) also.queue(host, state);
  };
  visitors.exchange = [&](const ExchangeCounts& exchange) {
    add_to_vhost(exchange, sums_of(exchange.vhost.name));
    if (also.exchange) also.exchange(exchange);
  };
  visit_objects(node, visitors);
}

Counts BrokerTotals::counts() const {
  Counts sum = node.connection_totals.published;
  sum[Count::kReceivedBytes] = node.connection_totals.sockets.received_bytes;
  sum[Count::kSentBytes] = node.connection_totals.sockets.sent_bytes;
  for (const QueueTotals& of_type : node.queues) add_without_publishes(of_type.counts, &sum);
  return sum += queues.state.counts;
}

Counts BrokerTotals::flow() const {
  Counts sum;
  for (const auto& [name, vhost] : vhosts) sum += vhost.flow;
  QueueTotals ever;
  for (const QueueTotals& of_type : node.queues) ever += of_type;
  sum[FlowCount::kEnqueued] = ever.counts[Count::kPublish];
  sum[FlowCount::kDeadLettersLost] = ever.lost_dead_letters;
  for (std::size_t why = 0; why < ever.deaths[0].size(); ++why)
    sum[static_cast<std::size_t>(FlowCount::kRejected) + why] = ever.deaths[0][why];
  return sum;
}

}  // namespace leveret::server
