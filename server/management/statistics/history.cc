#include "server/management/statistics/history.h"

#include <algorithm>
#include <array>
#include <deque>
#include <stdexcept>
#include <utility>

#include "server/core/queues/queue_host.h"
#include "server/management/statistics/totals.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

History::History(BrokerContext& node)
    : node_(node),
      wall_minus_monotonic_(node.clock().wall_ms() - node.clock().now_ms()),
      started_at_(node.clock().now_ms()) {}

History::Key History::key_of(std::string_view vhost, std::string_view exchange) {
  const std::hash<std::string_view> hash;
  return {Kind::kExchange, hash(vhost), hash(exchange)};
}

History::Key History::key_of(const ListedExchange& exchange) {
  return key_of(exchange.definition.vhost, exchange.definition.name);
}

History::Key History::key_of(const std::string& vhost) {
  return {Kind::kVhost, std::hash<std::string>()(vhost), 0};
}

History::Key History::key_of(const NodeFigures& node) {
  return {Kind::kNode, std::hash<std::string>()(node.name), 0};
}

History::Key History::flow_key(Key key) {
  std::get<Kind>(key) = static_cast<Kind>(static_cast<int>(std::get<Kind>(key)) + 1);
  return key;
}

// A sample takes 136 bytes. For an object whose counts change at every tick, the four results cost
// 30 KB (kFinest), 15 KB (kFine), 4 KB (kCoarse) and 2 KB (one minute only).
std::span<const Series::Tier> History::tiers_of(Kind kind, std::size_t busy_queues) {
  constexpr std::int64_t kMinute = 60'000 / kTickMs, kHour = 60 * kMinute, kDay = 24 * kHour;
  static constexpr std::array<Series::Tier, 3> kFinest{
      {{1, 10 * kMinute}, {kMinute, kHour}, {kHour / 2, kDay}}};
  static constexpr std::array<Series::Tier, 3> kFine{
      {{1, kMinute}, {kMinute, kHour}, {kHour / 2, kDay}}};
  static constexpr std::array<Series::Tier, 3> kCoarse{
      {{1, kMinute}, {10 * kMinute, kHour}, {3 * kHour, kDay}}};
  constexpr std::size_t kManyQueues = 500;
  if (kind <= Kind::kTotalFlow) return kFinest;
  if (kind <= Kind::kQueueFlow) return busy_queues > kManyQueues ? kCoarse : kFine;
  return std::span(kFine).first(1);
}

// The first sample stands for the broker's start, but clients are already served while it is taken.
// What they have done must not become the base of rates and findings.
Counts History::counts_at_start(Kind kind, const Counts& first_sample) {
  Counts start;
  const auto keep = [&](auto... gauges) { ((start[gauges] = first_sample[gauges]), ...); };
  if (kind == Kind::kNode) {
    keep(NodeCount::kMemory, NodeCount::kDiskFree, NodeCount::kDescriptors);
  } else if (kind == Kind::kTotalFlow || kind == Kind::kVhostFlow) {
    keep(FlowCount::kBacklog, FlowCount::kInStreams);
  } else if (kind == Kind::kTotal || kind == Kind::kVhost || kind == Kind::kQueue) {
    const auto depth = static_cast<std::uint64_t>(kDepth.of(first_sample));
    start[Count::kReady] = depth - std::min(depth, first_sample[Count::kPublish]);
  }
  return start;
}

Trend History::of(const NodeFigures& node) const {
  Trend result = trend(key_of(node), node.counts(), 0);
  if (result.past.empty()) result.past.push_back(first_series(result.now));
  return result;
}

std::shared_ptr<const Series> History::first_series(const Counts& of_node) const {
  auto series = std::make_shared<const Series>();
  extend(Kind::kNode, wall_of(started_at_) / kTickMs, of_node, &series);
  return series;
}

Trend History::trend(const Key& key, const Counts& now, MonotonicMs created_at) const {
  const auto all = series_.get();
  const auto at = all->find(key);
  return trend(std::get<Kind>(key), at == all->end() ? nullptr : at->second, now, created_at);
}

Trend History::trend(Kind kind, std::shared_ptr<const Series> past, const Counts& now,
                     MonotonicMs created_at) const {
  Trend result{now,
               {},
               wall_of(node_.clock().now_ms()),
               wall_of(std::max(created_at, started_at_)),
               wall_of(started_at_),
               tiers_of(kind, busy_queues_)};
  if (past) result.past.push_back(std::move(past));
  return result;
}

Trend History::sum_of_vhosts(Kind kind, const std::map<std::string, Counts>& vhosts) const {
  const auto key = [kind](const std::string& name) {
    return kind == Kind::kVhost ? key_of(name) : flow_key(key_of(name));
  };
  Trend sum = trend(key(""), {}, 0);
  for (const auto& [name, counts] : vhosts) {
    sum.now += counts;
    for (const auto& series : trend(key(name), counts, 0).past) sum.past.push_back(series);
  }
  return sum;
}

void History::sample_at(MonotonicMs time) {
  const auto job = [this, time] {
    try {
      sample(wall_of(time) / kTickMs);
    } catch (const std::exception& error) {
      if (node_.loops.ended()) return;
      log_of(LogArea::kHttp)
          .warn("cannot take a sample for rates and charts: {}; the next one follows in 5 seconds",
                error.what());
    }
    node_.loops.control().post([this](Loop& loop) {
      const MonotonicMs now = loop.clock().now_ms();
      sample_at(now + kTickMs - wall_of(now) % kTickMs);
    });
  };
  node_.loops.control().call_at(time, [this, job](Loop&) { worker_.post(job); });
}

void History::extend(Kind kind, std::int64_t tick, const Counts& sampled,
                     std::shared_ptr<const Series>* series) const {
  const Counts counts = is_first(tick) ? counts_at_start(kind, sampled) : sampled;
  if (counts == (*series ? (*series)->last() : Counts())) return;
  auto longer = std::make_shared<Series>(*series ? **series : Series());
  longer->add(tick, counts, tiers_of(kind, busy_queues_));
  *series = std::move(longer);
}

void History::sample(std::int64_t tick) {
  std::deque<std::pair<Key, Counts>> used;
  const auto note = [&used](const Key& key, const Counts& counts) {
    if (counts != Counts()) used.emplace_back(key, counts);
  };
  std::size_t busy_queues = 0;
  ObjectVisitors visitors;
  visitors.connection = [&](const ConnectionState& connection) {
    note({Kind::kConnection, connection.id.value, 0}, connection.counts);
    for (const ChannelState& channel : connection.channels)
      note({Kind::kConnection, connection.id.value, channel.generation}, channel.counts);
  };
  visitors.queue = [&](QueueHost& host, const QueueState& state) {
    QueueHistory& history = host.statistics().history();
    // The first sample does not store the current counts, so it leaves the change to the second.
    if (is_first(tick) || host.statistics().take_changed())
      extend(Kind::kQueue, tick, state.counts, &history.counts);
    if (state.losses) extend(Kind::kQueueFlow, tick, state.losses->counts, &history.losses);
    if (history.counts) ++busy_queues;
  };
  visitors.exchange = [&](const ExchangeCounts& exchange) {
    if (exchange.flow == nullptr && exchange.counts == Counts()) return;
    const Key key = key_of(exchange.vhost.name, exchange.name);
    note(key, exchange.counts);
    note(flow_key(key), server::flow_of(exchange.counts, exchange.flow));
  };
  visitors.discarded_queue = visitors.queue;
  const BrokerTotals totals(node_, visitors);
  busy_queues_ = busy_queues;

  const auto before = series_.get();
  AllSeries all;
  const auto add = [&](const Key& key, const Counts& counts) {
    const auto known = before->find(key);
    std::shared_ptr<const Series> series = known == before->end() ? nullptr : known->second;
    if (!series && std::get<Kind>(key) == Kind::kNode) series = first_series(counts);
    extend(std::get<Kind>(key), tick, counts, &series);
    if (series) all[key] = std::move(series);
  };
  for (const NodeFigures& node : totals.node.nodes) {
    if (node.is_measured) add(key_of(node), node.counts());
  }
  add({Kind::kTotal, 0, 0}, totals.counts());
  add({Kind::kTotalFlow, 0, 0}, totals.flow());
  for (const auto& [name, vhost] : totals.vhosts) {
    add(key_of(name), vhost.counts);
    add(flow_key(key_of(name)), vhost.flow);
  }
  for (const auto& [key, counts] : used) add(key, counts);
  series_.set(std::move(all));
}

}  // namespace leveret::server
