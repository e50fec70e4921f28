#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <tuple>

#include "server/management/statistics/flows.h"
#include "server/management/statistics/stats_snapshot.h"
#include "server/management/statistics/trend.h"

namespace leveret::server {

// Samples the broker's counts every five seconds on a worker thread, and stores the changes. It
// keeps one day for the broker and its vhosts, one day in coarser steps for queues, and one minute
// for exchanges, connections and channels. Each queue holds its own series, so an idle one costs
// no look-up. Any thread.
class History {
 public:
  explicit History(BrokerContext& node);

  // Call it on the control loop.
  void start() { sample_at(started_at_); }
  // REQUIRES: the loops have ended.
  void stop() { worker_.stop(); }

  Trend of(const QueueRow& queue) const {
    return trend(Kind::kQueue, queue.state.history.counts, queue.state.counts,
                 queue.state.created_at);
  }
  Trend of(const ListedExchange& exchange) const {
    return trend(key_of(exchange), exchange.counts, 0);
  }
  Trend of(const ConnectionState& connection) const {
    return trend({Kind::kConnection, connection.id.value, 0}, connection.counts,
                 connection.created_at);
  }
  Trend of(const ConnectionState& connection, const ChannelState& channel) const {
    return trend({Kind::kConnection, connection.id.value, channel.generation}, channel.counts,
                 channel.created_at);
  }
  Trend of(const NodeState& node) const { return of(node.nodes.front()); }
  Trend of(const NodeFigures& node) const;
  Trend of_total(const Counts& total) const { return trend({Kind::kTotal, 0, 0}, total, 0); }
  // Returns the sum of the trends of these vhosts.
  Trend of_vhosts(const std::map<std::string, Counts>& vhosts) const {
    return sum_of_vhosts(Kind::kVhost, vhosts);
  }

  // The following trends have FlowCounts.
  Trend flow_of(const ListedExchange& exchange) const {
    return trend(flow_key(key_of(exchange)), server::flow_of(exchange), 0);
  }
  Trend losses_of(const QueueRow& queue) const {
    return trend(Kind::kQueueFlow, queue.state.history.losses, server::losses_of(queue),
                 queue.state.created_at);
  }
  Trend flow_of_total(const Counts& total) const {
    return trend({Kind::kTotalFlow, 0, 0}, total, 0);
  }
  Trend flow_of_vhosts(const std::map<std::string, Counts>& vhosts) const {
    return sum_of_vhosts(Kind::kVhostFlow, vhosts);
  }

  const BrokerContext& node() const { return node_; }
  // Converts to milliseconds since 1970. It uses the offset of the wall clock at the broker's
  // start, so that setting the clock causes no jump in the history.
  std::int64_t wall_of(MonotonicMs time) const { return time + wall_minus_monotonic_; }

 private:
  // The kind of an object's FlowCounts follows the kind of its other counts.
  enum class Kind : std::uint8_t {
    kNode,
    kTotal,
    kTotalFlow,
    kVhost,
    kVhostFlow,
    kQueue,
    kQueueFlow,
    kExchange,
    kExchangeFlow,
    kConnection
  };
  using Key = std::tuple<Kind, std::uint64_t, std::uint64_t>;
  using AllSeries = std::map<Key, std::shared_ptr<const Series>>;

  static Key key_of(std::string_view vhost, std::string_view exchange);
  static Key key_of(const ListedExchange& exchange);
  static Key key_of(const std::string& vhost);
  static Key key_of(const NodeFigures& node);
  static Key flow_key(Key key);
  static std::span<const Series::Tier> tiers_of(Kind kind, std::size_t busy_queues);
  static Counts counts_at_start(Kind kind, const Counts& first_sample);
  Trend trend(const Key& key, const Counts& now, MonotonicMs created_at) const;
  // `past` may be null.
  Trend trend(Kind kind, std::shared_ptr<const Series> past, const Counts& now,
              MonotonicMs created_at) const;
  Trend sum_of_vhosts(Kind kind, const std::map<std::string, Counts>& vhosts) const;
  // The past of a node without a sample. Its memory must not seem to have risen from 0.
  std::shared_ptr<const Series> first_series(const Counts& of_node) const;
  void sample_at(MonotonicMs time);
  void sample(std::int64_t tick);
  bool is_first(std::int64_t tick) const { return tick == wall_of(started_at_) / kTickMs; }
  // Replaces *series, which may be null, by a longer one if the counts have changed.
  void extend(Kind kind, std::int64_t tick, const Counts& sampled,
              std::shared_ptr<const Series>* series) const;

  BrokerContext& node_;
  const std::int64_t wall_minus_monotonic_;
  const MonotonicMs started_at_;
  Latest<AllSeries> series_;
  std::atomic<std::size_t> busy_queues_{0};  // the number of queues that have a series
  Workers worker_{"history", 1};
};

}  // namespace leveret::server
