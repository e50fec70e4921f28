#include "server/management/statistics/stats_snapshot.h"

#include <algorithm>
#include <cstddef>
#include <ctime>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/loop_gathers.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/management/statistics/batches.h"
#include "server/management/statistics/low_disks.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

// Appends what list(control, cursor) returns, step by step.
template <typename Rows, typename List>
void list_in_steps(BrokerContext& node, Rows* rows, List list) {
  ListCursor cursor;
  do {
    decltype(list(std::declval<const Control&>(), &cursor)) step;
    call_on(node.loops.control(), [&](Loop& loop) { step = list(loop.part<Control>(), &cursor); });
    std::move(step.begin(), step.end(), std::back_inserter(*rows));
  } while (cursor.has_more());
}

// Adds the states of those of the connections that are open on this loop.
void add_connection_states(Loop& home, const std::vector<ConnectionId>& ids,
                           std::vector<ConnectionState>* all) {
  visit_in_batches(home, ids, [&](ConnectionId id) {
    Connection* connection = connections_of(home).find(id);
    std::optional<ConnectionState> state =
        connection == nullptr ? std::nullopt : connection->report();
    const std::size_t objects = state ? 1 + state->channels.size() : 1;
    if (state) all->push_back(std::move(*state));
    return objects;
  });
}

// Makes one batch of this loop's publishers pass their counts on to the exchanges, oldest first.
// `most` limits the publishers that remain to be asked, and the result is its next value. The ids
// of publishers that are no longer on this loop are added to `elsewhere`.
std::size_t collect_publisher_counts(Loop& home, std::optional<std::size_t> most,
                                     std::vector<ConnectionId>* elsewhere) {
  constexpr std::size_t kBatch = 256;
  ConnectionCounters& tally = connections_of(home).counters();
  const std::size_t wanted = std::min(most.value_or(SIZE_MAX), tally.publishers.size());
  const std::size_t now = std::min(wanted, kBatch);
  for (std::size_t i = 0; i < now; ++i) {
    if (Connection* connection = connections_of(home).find(tally.publishers[i])) {
      connection->report();
    } else {
      elsewhere->push_back(tally.publishers[i]);
    }
  }
  tally.publishers.erase(tally.publishers.begin(),
                         tally.publishers.begin() + static_cast<std::ptrdiff_t>(now));
  tally.send_exchange_counts(home);
  return wanted - now;
}

std::vector<ConnectionState> sorted_connections(std::vector<ConnectionState> all) {
  for (ConnectionState& connection : all) {
    connection.name = connection.peer.name();
    std::sort(connection.channels.begin(), connection.channels.end(),
              [](const auto& a, const auto& b) { return a.number < b.number; });
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.name, a.id) < std::tie(b.name, b.id);
  });
  all.erase(std::unique(all.begin(), all.end(),
                        [](const auto& a, const auto& b) { return a.id == b.id; }),
            all.end());
  return all;
}

double thread_cpu_seconds() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

// `name` includes the prefix "rabbit@".
bool causes_disk_alarm(const BrokerContext& node, const Alarms::State& alarms,
                       const std::string& name) {
  if (alarms.low_disks.empty()) return alarms.disk_low && name == node.name;
  return std::any_of(alarms.low_disks.begin(), alarms.low_disks.end(),
                     [&name](const LowDisk& disk) { return "rabbit@" + disk.node == name; });
}

std::vector<NodeFigures> figures_of_all_nodes(const BrokerContext& node, const NodeState& state) {
  const bool is_cluster = node.replication.lease_until != nullptr;
  const auto status = is_cluster ? node.replication_status() : replication::Status();
  NodeFigures own = measure_process(node.started_with, *node.settings.get(), status);
  own.name = node.name;
  own.cluster = cluster_identity(node);
  own.config_file = node.config_file;
  own.listeners = describe_ports(node.ports());
  own.memory_limit = state.alarms.memory_limit;
  own.disk_limit = state.alarms.disk_limit;
  own.has_memory_alarm = state.alarms.memory_low;
  own.loops = node.loops.count();
  own.connections = state.connections();
  own.broker_counts = state.counts;
  // In a cluster, the broker is younger than its node, and its store spans several disks.
  if (!is_cluster) {
    own.uptime_ms = static_cast<std::uint64_t>(node.clock().now_ms() - node.started_at);
    own.disk_free = state.counts[NodeCount::kDiskFree];
  }
  std::vector<NodeFigures> all{std::move(own)};
  for (const replication::PeerStatus& peer : status.peers) {
    if (peer.role != "copy" && peer.name != status.node) all.push_back(figures_of(peer));
  }
  for (NodeFigures& it : all) it.has_disk_alarm = causes_disk_alarm(node, state.alarms, it.name);
  return all;
}

}  // namespace

QueueRows::QueueRows(BrokerContext& node, const Selection& which) {
  list_in_steps(node, &listed_, [&](const Control& control, ListCursor* cursor) {
    return list_queues(control, which, cursor);
  });
  add_states(node);
}

QueueRows QueueRows::named(BrokerContext& node, const std::vector<ObjectName>& names) {
  QueueRows rows;
  Loop& control = node.loops.control();
  visit_in_batches(control, names, [&](const ObjectName& it) {
    for (ListedQueue& queue : list_queues(control.part<Control>(), {it.vhost, it.name}))
      rows.listed_.push_back(std::move(queue));
    return 1U;
  });
  rows.add_states(node);
  return rows;
}

void QueueRows::add_states(BrokerContext& node) {
  reserve(listed_.size());
  std::map<std::uint16_t, std::vector<QueueRow*>> by_loop;
  for (const ListedQueue& queue : listed_)
    by_loop[queue.id.loop].push_back(&emplace_back(QueueRow{queue}));
  for (const auto& [index, rows] : by_loop) {
    Loop& home = node.loops.at(index);
    visit_in_batches(home, rows, [&home](QueueRow* row) {
      if (QueueHost* host = queues_of(home).find(row->listed.id)) row->state = host->report();
      return 1U;
    });
  }
}

std::unordered_map<QueueId, const QueueRow*> QueueRows::by_id() const {
  std::unordered_map<QueueId, const QueueRow*> all(size());
  for (const QueueRow& row : *this) all.emplace(row.listed.id, &row);
  return all;
}

std::vector<ConnectionState> connection_states(BrokerContext& node) {
  std::vector<ConnectionState> all;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    Loop& home = node.loops.at(i);
    std::vector<ConnectionId> ids;
    call_on(home, [&](Loop&) { ids = connections_of(home).ids(); });
    all.reserve(all.size() + ids.size());
    add_connection_states(home, ids, &all);
  }
  collect_exchange_counts(node);
  return sorted_connections(std::move(all));
}

std::vector<ConnectionState> connection_states(BrokerContext& node, std::vector<ConnectionId> ids) {
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  std::vector<ConnectionState> all;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i)
    add_connection_states(node.loops.at(i), ids, &all);
  return sorted_connections(std::move(all));
}

std::vector<ConnectionId> connections_named(BrokerContext& node, const std::string& name) {
  std::vector<ConnectionId> ids;
  call_on(node.loops.control(), [&](Loop& loop) {
    const Connections::ByName& all = loop.part<Control>().connections.by_name();
    for (auto at = all.lower_bound({name, ConnectionId()}); at != all.end() && at->first == name;
         ++at)
      ids.push_back(at->second);
  });
  return ids;
}

void collect_exchange_counts(BrokerContext& node) {
  std::vector<ConnectionId> ids;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    Loop& home = node.loops.at(i);
    // An id leaves the list in the same step in which its connection reports. So a second caller,
    // who finds the list empty, misses nothing.
    std::optional<std::size_t> left;
    do {
      call_on(home, [&](Loop&) { left = collect_publisher_counts(home, left, &ids); });
    } while (left > 0U);
  }
  if (ids.empty()) return;
  // These connections have closed, or have moved to another loop.
  connection_states(node, std::move(ids));
  for (std::uint16_t i = 0; i < node.loops.count(); ++i)
    call_on(node.loops.at(i),
            [](Loop& loop) { connections_of(loop).counters().send_exchange_counts(loop); });
}

std::vector<ListedExchange> exchange_rows(BrokerContext& node, const Selection& which) {
  std::vector<ListedExchange> all;
  list_in_steps(node, &all, [&](const Control& control, ListCursor* cursor) {
    return list_exchanges(control, which, cursor);
  });
  return all;
}

std::vector<ListedExchange> exchange_rows_named(BrokerContext& node,
                                                const std::vector<ObjectName>& names) {
  std::vector<ListedExchange> all;
  Loop& control = node.loops.control();
  visit_in_batches(control, names, [&](const ObjectName& it) {
    for (ListedExchange& one : list_exchanges(control.part<Control>(), {it.vhost, it.name}))
      all.push_back(std::move(one));
    return 1U;
  });
  return all;
}

std::vector<ObjectName> object_names(BrokerContext& node, ObjectKind kind, const Selection& which) {
  std::vector<ObjectName> all;
  list_in_steps(node, &all, [&](const Control& control, ListCursor* cursor) {
    return list_names(control, kind, which, cursor);
  });
  return all;
}

std::vector<ListedBinding> binding_rows(BrokerContext& node, const Selection& which,
                                        BindingEnd end) {
  constexpr std::size_t kBatch = 256;
  const std::vector<ObjectName> objects =
      which.name ? std::vector<ObjectName>{{which.vhost.value(), *which.name}}
                 : object_names(node, ObjectKind::kExchange, which);
  std::vector<ListedBinding> all;
  ListCursor cursor;
  for (auto at = objects.begin(); at != objects.end();) {
    // The loop does not append to `all`, because growing a long vector would stall it.
    std::vector<ListedBinding> batch;
    call_on(node.loops.control(), [&](Loop& loop) {
      for (std::size_t steps = 0; at != objects.end() && steps + batch.size() < kBatch; ++steps) {
        std::ranges::move(list_bindings(loop.part<Control>(), {at->vhost, at->name}, end, &cursor),
                          std::back_inserter(batch));
        if (cursor.has_more()) return;
        ++at;
      }
    });
    std::ranges::move(batch, std::back_inserter(all));
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return a.vhost != b.vhost ? a.vhost < b.vhost : a.identity() < b.identity();
  });
  // A binding that was removed and added again between two steps has been listed twice.
  const auto is_same = [](const auto& a, const auto& b) { return a.vhost == b.vhost && a == b; };
  all.erase(std::unique(all.begin(), all.end(), is_same), all.end());
  return all;
}

Alarms::State alarm_state(BrokerContext& node) {
  Alarms::State state;
  call_on(node.loops.control(), [&](Loop&) { state = node.alarms.state(); });
  if (node.replication.lease_until != nullptr)
    add_full_followers(node.replication_status(), &state);
  return state;
}

std::vector<ShortConnection> short_connections(const BrokerContext& node) {
  std::vector<ShortConnection> all;
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    call_on(node.loops.at(i), [&](Loop& loop) {
      const auto& some = connections_of(loop).counters().short_connections;
      all.insert(all.end(), some.begin(), some.end());
    });
  }
  return all;
}

std::uint32_t ConsumerRow::unacked() const {
  const auto& all = queue->state.unacked_by_consumer;
  const auto at = std::lower_bound(all.begin(), all.end(), std::pair(consumer->id, 0U));
  return at != all.end() && at->first == consumer->id ? at->second : 0;
}

std::optional<std::uint32_t> ConsumerRow::credit() const {
  const auto& all = queue->state.credit_by_consumer;
  const auto at = std::lower_bound(all.begin(), all.end(), std::pair(consumer->id, 0U));
  return at != all.end() && at->first == consumer->id ? std::optional(at->second) : std::nullopt;
}

std::vector<ConsumerRow> consumer_rows(const std::vector<ConnectionState>& connections,
                                       const QueueRows& queues) {
  const auto by_id = queues.by_id();
  std::vector<ConsumerRow> rows;
  for (const ConnectionState& connection : connections) {
    for (const ChannelState& channel : connection.channels) {
      for (const ConsumerState& consumer : channel.consumers) {
        const auto queue = by_id.find(consumer.queue);
        if (queue != by_id.end()) rows.push_back({&connection, &channel, &consumer, queue->second});
      }
    }
  }
  return rows;
}

std::vector<UnackedMessage> oldest_unacked_messages(BrokerContext& node,
                                                    const std::vector<ConnectionState>& connections,
                                                    const QueueId& queue, std::size_t most) {
  std::vector<UnackedMessage> all;
  const auto collect = [&](Loop& home, const ConnectionState& connection,
                           const ChannelState& state) {
    ClientConsumers* live = find_consumers(
        home, {connection.id, home.index(), ChannelId(state.number), state.generation});
    if (live == nullptr) return;
    live->unacked().find_oldest(
        [&, end = all.size() + most](const UnackedDeliveries::Entry& entry) {
          if (entry.queue != queue) return false;
          const auto consumer =
              std::find_if(state.consumers.begin(), state.consumers.end(),
                           [&](const ConsumerState& it) { return it.key == entry.consumer; });
          all.push_back({&connection, state.number,
                         consumer == state.consumers.end() ? "" : consumer->tag, entry.tag,
                         entry.seq, static_cast<std::uint32_t>(home.now()) - entry.delivered_at});
          return all.size() == end;
        });
  };
  for (const ConnectionState& connection : connections) {
    for (const ChannelState& channel : connection.channels) {
      if (channel.counts[Count::kUnacked] == 0 ||
          (all.size() == most && channel.oldest_unacked_ms < all.back().held_ms))
        continue;
      call_on(node.loops.at(connection.loop),
              [&](Loop& home) { collect(home, connection, channel); });
      std::stable_sort(all.begin(), all.end(),
                       [](const auto& a, const auto& b) { return a.held_ms > b.held_ms; });
      all.resize(std::min(all.size(), most));
    }
  }
  return all;
}

NodeState::NodeState(BrokerContext& node)
    : alarms(alarm_state(node)),
      sync_times(node.store.sync_times()),
      loop_cpu_seconds(node.loops.count() + 1U) {
  call_on(node.loops.control(), [this](Loop& loop) {
    counts = loop.part<Control>().churn;
    loop_cpu_seconds[loop.index()] = thread_cpu_seconds();
  });
  for (std::uint16_t i = 0; i < node.loops.count(); ++i) {
    call_on(node.loops.at(i), [this](Loop& loop) {
      const ConnectionTotals& part = connections_of(loop).counters().totals;
      connection_totals.published += part.published;
      connection_totals.published_for_confirm += part.published_for_confirm;
      connection_totals.sizes += part.sizes;
      connection_totals.sockets += part.sockets;
      counts += part.churn;
      gathers += gathers_of(loop).counts();
      for (std::size_t type = 0; type < queues.size(); ++type)
        queues[type] += queues_of(loop).totals()[type];
      confirm_times += journal_of(loop).confirm_times();
      loop_cpu_seconds[loop.index()] = thread_cpu_seconds();
    });
  }
  const auto journal = node.store.store().journal().counters();
  counts[NodeCount::kWrites] = journal.writes;
  counts[NodeCount::kWrittenBytes] = journal.bytes;
  counts[NodeCount::kSyncs] = sync_times.count();
  counts[NodeCount::kSyncMicroseconds] = sync_times.sum;
  if (const auto space = node.store.disk().space()) counts[NodeCount::kDiskFree] = space->free;
  nodes = figures_of_all_nodes(node, *this);
  counts[NodeCount::kMemory] = nodes.front().memory;
  counts[NodeCount::kDescriptors] = nodes.front().descriptors;
  message_memory = static_cast<std::uint64_t>(std::clamp<std::int64_t>(
      queue::Message::bytes_alive(), 0, CountSelector(NodeCount::kMemory).of(counts)));
}

}  // namespace leveret::server
