#include "server/management/statistics/history.h"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

#include "server/runtime/process/log_area.h"

namespace leveret::server {

History::History(BrokerContext& node)
    : node_(node),
      wall_minus_monotonic_(node.clock().wall_ms() - node.clock().now_ms()),
      started_at_(node.clock().now_ms()) {}

History::Key History::key_of(const QueueId& id) {
  return {Kind::kQueue, std::uint64_t{id.loop} << 32 | id.index, id.generation};
}

History::Key History::key_of(const ListedExchange& exchange) {
  const std::hash<std::string> hash;
  return {Kind::kExchange, hash(exchange.definition.vhost), hash(exchange.definition.name)};
}

History::Key History::key_of(const std::string& vhost) {
  return {Kind::kVhost, std::hash<std::string>()(vhost), 0};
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

Trend History::trend(const Key& key, const Counts& now, MonotonicMs created_at) const {
  Trend result{now,
               {},
               wall_of(node_.clock().now_ms()),
               wall_of(std::max(created_at, started_at_)),
               wall_of(started_at_),
               tiers_of(std::get<Kind>(key), busy_queues_)};
  const auto all = series_.get();
  if (const auto at = all->find(key); at != all->end()) result.past.push_back(at->second);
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

void History::sample(std::int64_t tick) {
  const auto before = series_.get();
  const StatsSnapshot stats(node_, [&](const QueueId& id) { return before->contains(key_of(id)); });
  busy_queues_ = static_cast<std::size_t>(std::distance(
      before->lower_bound({Kind::kQueue, 0, 0}), before->lower_bound({Kind::kQueueFlow, 0, 0})));
  AllSeries all;
  const bool is_first = tick == wall_of(started_at_) / kTickMs;
  const auto add = [&](const Key& key, const Counts& sampled) {
    const Counts counts = is_first ? counts_at_start(std::get<Kind>(key), sampled) : sampled;
    const auto known = before->find(key);
    if (known == before->end() && counts == Counts()) return;
    std::shared_ptr<const Series>& series = all[key];
    series = known == before->end() ? std::make_shared<Series>() : known->second;
    if (series->last() == counts) return;
    auto longer = std::make_shared<Series>(*series);
    longer->add(tick, counts, tiers_of(std::get<Kind>(key), busy_queues_));
    series = std::move(longer);
  };
  add({Kind::kNode, 0, 0}, stats.node.counts);
  add({Kind::kTotal, 0, 0}, stats.total());
  for (const auto& [vhost, counts] : stats.by_vhost()) add(key_of(vhost), counts);
  add({Kind::kTotalFlow, 0, 0}, total_flow(stats));
  for (const auto& [vhost, flow] : flows_by_vhost(stats)) add(flow_key(key_of(vhost)), flow);
  for (const QueueRow& queue : stats.queues) {
    add(key_of(queue.listed.id), queue.state.counts);
    if (queue.state.losses) add(flow_key(key_of(queue.listed.id)), queue.state.losses->counts);
  }
  for (const ListedExchange& exchange : stats.exchanges) {
    add(key_of(exchange), exchange.counts);
    add(flow_key(key_of(exchange)), server::flow_of(exchange));
  }
  for (const ConnectionState& connection : stats.connections) {
    add({Kind::kConnection, connection.id.value, 0}, connection.counts);
    for (const ChannelState& channel : connection.channels)
      add({Kind::kConnection, connection.id.value, channel.generation}, channel.counts);
  }
  series_.set(std::move(all));
}

}  // namespace leveret::server
