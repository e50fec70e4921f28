#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/core/clients/connection_counters.h"
#include "server/core/clients/connection_state.h"
#include "server/core/control/listing.h"
#include "server/core/counters/gather_counts.h"
#include "server/core/queues/inspection/queue_state.h"
#include "server/management/statistics/broker_context.h"
#include "server/management/statistics/node_figures.h"

// Reads the current state of the broker's objects. Call these functions from a thread that may
// block. They ask the event loops for a few hundred objects at a time, so the loops serve their
// clients in between.

namespace leveret::server {

struct QueueRow {
  const ListedQueue& listed;
  QueueState state = {};

  const std::string& name() const { return listed.definition.name; }
  const std::string& vhost() const { return listed.definition.vhost; }
};

// The selected queues with their states, sorted by vhost and name.
class QueueRows : public std::vector<QueueRow> {
 public:
  QueueRows(BrokerContext& node, const Selection& which);
  QueueRows(QueueRows&&) = default;
  // Returns the named queues that exist, in the order of `names`.
  static QueueRows named(BrokerContext& node, const std::vector<ObjectName>& names);
  std::unordered_map<QueueId, const QueueRow*> by_id() const;

 private:
  QueueRows() = default;
  // Makes a row for each of `listed_`, and asks the queues for their states.
  void add_states(BrokerContext& node);

  std::deque<ListedQueue> listed_;
};

// Returns the open connections, sorted by name. A connection that is moving to another event loop
// during the call may be missing.
std::vector<ConnectionState> connection_states(BrokerContext& node);
// Returns the open connections among `ids`, sorted by name. `ids` may contain duplicates.
std::vector<ConnectionState> connection_states(BrokerContext& node, std::vector<ConnectionId> ids);
// The connections with this name: one or none, unless a PROXY header gives several the same.
std::vector<ConnectionId> connections_named(BrokerContext& node, const std::string& name);
// Brings the counts of all exchanges up to date. It asks only the connections that have published
// since they were last asked.
void collect_exchange_counts(BrokerContext& node);
// Returns the selected exchanges, sorted by vhost and name. Their counts date from the last call of
// collect_exchange_counts(), or of connection_states() without ids.
std::vector<ListedExchange> exchange_rows(BrokerContext& node, const Selection& which);
// Returns the named exchanges that exist, in the order of `names`.
std::vector<ListedExchange> exchange_rows_named(BrokerContext& node,
                                                const std::vector<ObjectName>& names);
// Returns the names of the selected objects, sorted by vhost and name.
std::vector<ObjectName> object_names(BrokerContext& node, ObjectKind kind, const Selection& which);
// Returns the selected bindings, sorted by vhost, source and destination. A name needs a vhost.
std::vector<ListedBinding> binding_rows(BrokerContext& node, const Selection& which,
                                        BindingEnd end = BindingEnd::kSource);
Alarms::State alarm_state(BrokerContext& node);
// Returns the last hundred short-lived connections of each event loop.
std::vector<ShortConnection> short_connections(const BrokerContext& node);

struct ConsumerRow {
  const ConnectionState* connection;
  const ChannelState* channel;
  const ConsumerState* consumer;
  const QueueRow* queue;

  bool is_active() const {
    if (queue->state.stream) return queue->state.stream->places.contains(consumer->id);
    return !queue->state.active_tag ||
           queue->state.unacked_by_consumer.front().first == consumer->id;
  }
  std::uint32_t unacked() const;
  // The link credit that is left. Empty: this is no AMQP 1.0 consumer.
  std::optional<std::uint32_t> credit() const;
};
// Returns the consumers of these connections that consume from one of these queues. The rows point
// into both arguments.
std::vector<ConsumerRow> consumer_rows(const std::vector<ConnectionState>& connections,
                                       const QueueRows& queues);

struct UnackedMessage {
  const ConnectionState* connection;
  std::uint16_t channel;
  // The consumer tag. It is empty after basic.get, and if the consumer was cancelled.
  std::string consumer;
  std::uint64_t delivery_tag;
  MessageSeq seq;
  MonotonicMs held_ms;
};
// The unacknowledged messages of a queue that these connections have held longest, longest first.
std::vector<UnackedMessage> oldest_unacked_messages(BrokerContext& node,
                                                    const std::vector<ConnectionState>& connections,
                                                    const QueueId& queue, std::size_t most);

// The totals of the process. They date from the last reports of queues and connections.
struct NodeState {
  explicit NodeState(BrokerContext& node);
  std::uint64_t connections() const {
    return counts[NodeCount::kConnectionCreated] -
           std::min(counts[NodeCount::kConnectionCreated], counts[NodeCount::kConnectionClosed]);
  }

  // This node, and then the other members of its cluster. No other node is asked for these.
  std::vector<NodeFigures> nodes;
  Counts counts;  // NodeCounts. In a cluster, kDiskFree is the space that a majority has.
  Alarms::State alarms;
  std::uint64_t message_memory = 0;  // bytes
  ConnectionTotals connection_totals;
  GatherCounts gathers;
  TotalsByType queues;
  TimeHistogram confirm_times;
  TimeHistogram sync_times;
  std::vector<double> loop_cpu_seconds;  // by the index of the loop, so the control loop is last
};

}  // namespace leveret::server
