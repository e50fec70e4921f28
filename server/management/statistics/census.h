#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/core/clients/connection_counters.h"
#include "server/core/clients/connection_state.h"
#include "server/core/control/listing.h"
#include "server/management/statistics/node.h"

// The state of the broker right now, for a thread that may block. The loops are asked for a few
// hundred objects at a time, and serve their clients in between.

namespace leveret::server {

struct QueueRow {
  const ListedQueue& listed;
  QueueState state = {};

  const std::string& name() const { return listed.definition.name; }
  const std::string& vhost() const { return listed.definition.vhost; }
};

// Sorted by vhost and name.
class QueueRows : public std::vector<QueueRow> {
 public:
  QueueRows(Node& node, const Selection& which);
  QueueRows(QueueRows&&) = default;
  // Those of these that exist, in this order.
  static QueueRows named(Node& node, const std::vector<ObjectName>& names);
  // Only the queues that have counted something or for which also(id) is true, in no order, and
  // with nothing in `listed` but id, vhost and name. also() runs on the queues' loops.
  static QueueRows with_counts(Node& node, const std::function<bool(const QueueId&)>& also);

  std::unordered_map<QueueId, const QueueRow*> by_id() const;

 private:
  QueueRows() = default;
  // Makes a row for each of `listed_`, and asks the queues for their states.
  void add_states(Node& node);

  std::deque<ListedQueue> listed_;
};

// The open ones, by name. One that is moving between loops all the while may be missing.
std::vector<ConnectionState> session_states(Node& node);
// The same for these alone. An id may come twice.
std::vector<ConnectionState> session_states(Node& node, std::vector<ConnectionId> ids);
// The connections with this name: one or none, unless a PROXY header gives several the same.
std::vector<ConnectionId> connections_named(Node& node, const std::string& name);
// Brings the counts of all exchanges up to date. It asks only the sessions that have published
// since they were last asked.
void collect_exchange_counts(Node& node);
// By vhost and name. Their counts are as of the last collect_exchange_counts(), or of the last
// session_states() for all.
std::vector<ListedExchange> exchange_rows(Node& node, const Selection& which);
// Those of these that exist, in this order.
std::vector<ListedExchange> exchange_rows_named(Node& node, const std::vector<ObjectName>& names);
// By vhost and name.
std::vector<ObjectName> object_names(Node& node, ObjectKind kind, const Selection& which);
// By vhost, source and destination.
std::vector<ListedBinding> binding_rows(Node& node, const Selection& which,
                                        BindingEnd end = BindingEnd::kSource);
Alarms::State alarm_state(Node& node);
// The last hundred of each loop.
std::vector<ShortConnection> short_connections(const Node& node);

struct ConsumerRow {
  const ConnectionState* session;
  const ChannelState* channel;
  const ConsumerState* consumer;
  const QueueRow* queue;

  bool is_active() const {
    if (queue->state.stream) return queue->state.stream->places.contains(consumer->id);
    return !queue->state.active_tag ||
           queue->state.unacked_by_consumer.front().first == consumer->id;
  }
  std::uint32_t unacked() const;
};
// Those of these sessions on these queues.
std::vector<ConsumerRow> consumer_rows(const std::vector<ConnectionState>& sessions,
                                       const QueueRows& queues);

struct HeldMessage {
  const ConnectionState* session;
  std::uint16_t channel;
  std::string consumer;  // its tag; empty: basic.get, or it was cancelled
  std::uint64_t delivery_tag;
  MessageSeq seq;
  MonotonicMs held_ms;
};
// The unacknowledged messages of a queue that these sessions have held longest, longest first.
std::vector<HeldMessage> held_messages(Node& node, const std::vector<ConnectionState>& sessions,
                                       const QueueId& queue, std::size_t most);

// The sums of the process, as of the last QueueRows and session_states().
struct NodeState {
  explicit NodeState(Node& node);
  std::uint64_t connections() const {
    return counts[NodeCount::kConnectionCreated] -
           std::min(counts[NodeCount::kConnectionCreated], counts[NodeCount::kConnectionClosed]);
  }

  Counts counts;  // NodeCounts
  Alarms::State alarms;
  std::uint64_t descriptors_max = 0;
  std::uint64_t message_memory = 0;  // bytes
  ConnectionTotals sessions;
  TotalsByType queues;
  TimeHistogram confirm_times;
  TimeHistogram sync_times;
};

// Everything.
struct Census {
  explicit Census(Node& of)
      : sessions(session_states(of)), queues(of, {}), exchanges(exchange_rows(of, {})), node(of) {}
  // For counts alone; see QueueRows::with_counts().
  Census(Node& of, const std::function<bool(const QueueId&)>& also)
      : sessions(session_states(of)),
        queues(QueueRows::with_counts(of, also)),
        exchanges(exchange_rows(of, {})),
        node(of) {}

  // Since the start.
  Counts total() const;
  // Of the exchanges, queues and connections that each has now.
  std::map<std::string, Counts> by_vhost() const;

  std::vector<ConnectionState> sessions;
  QueueRows queues;
  std::vector<ListedExchange> exchanges;
  NodeState node;
};

}  // namespace leveret::server
