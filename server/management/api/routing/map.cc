#include <algorithm>
#include <cmath>
#include <cstddef>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include <boost/algorithm/string/predicate.hpp>

#include "config/model/router_binding.h"
#include "protocol/utf8.h"
#include "server/management/api/definitions/federation.h"
#include "server/management/api/endpoints.h"
#include "server/management/diagnosis/flow_map.h"
#include "server/management/diagnosis/queue_diagnosis.h"

// Builds the flow map of a vhost. get_map() can reduce it to the paths through selected objects:
// those whose name contains `q`, or those of one `kind` with names from `first` to `last`.

namespace leveret::server {
namespace {

class FlowMapBuilder {
 public:
  explicit FlowMapBuilder(Call& call)
      : history_(call.history),
        connections_(connection_states(call.node)),
        queues_(call.node, {call["vhost"]}) {
    std::erase_if(connections_, [&](const ConnectionState& it) {
      return it.vhost != call["vhost"] || !call.sees(it);
    });
    const std::vector<ListedExchange> exchanges = exchange_rows(call.node, {call["vhost"]});
    add_exchanges(exchanges);
    for (const QueueRow& queue : queues_) add_queue(queue);
    for (const ListedExchange& it : exchanges)
      connect({kQueue, it.spec.router.control_queue}, {kExchange, it.definition.name}, kControl,
              {1, ""});
    for (const ListedBinding& it : binding_rows(call.node, {call["vhost"]})) {
      if (!it.source.empty())
        connect({kExchange, it.source}, {it.to_exchange ? kExchange : kQueue, it.destination},
                kBinding,
                {1, it.routing_key, 0, true,
                 routers_.contains(it.source) ? rule_in(it.arguments) : ""});
    }
    for (const FederationLinkStatus& link : visible_links(call)) add_link(link);
    for (const ConnectionState& connection : connections_) {
      if (link_connections_.contains(connection.name)) continue;
      for (const ChannelState& channel : connection.channels) add_publisher(connection, channel);
    }
    for (const ConsumerRow& row : consumer_rows(connections_, queues_)) add_consumer(row);
    // A channel does not report the control queues that it publishes to.
    if (targets_.contains({kExchange, ""})) {
      for (const ListedExchange& it : exchanges) by_name_.insert(it.spec.router.control_queue);
    }
    for (const std::string& queue : by_name_)
      connect({kExchange, ""}, {kQueue, queue}, kBinding, {1, ""});
    std::erase_if(map.boxes, [this](const std::pair<const FlowMap::Key, FlowMap::Box>& box) {
      const auto& [kind, name] = box.first;
      return kind == kExchange && (name.empty() || name.starts_with("amq.")) &&
             !sources_.contains(box.first) && !targets_.contains(box.first);
    });
    map.derive_rates();
  }

  FlowMap map;

 private:
  using enum FlowMap::Kind;
  using enum FlowMap::Way;

  // A rule can have 8 KiB, which is more than a label or a tooltip can show.
  static std::string rule_in(std::string_view arguments) {
    constexpr std::size_t kRuleBytesShown = 300;
    const std::string_view rule = protocol::FieldTable(arguments).string_or(config::kRuleArgument);
    const std::size_t end = protocol::utf8_cut(rule, kRuleBytesShown);
    return std::string(rule.substr(0, end)) + (end < rule.size() ? "…" : "");
  }

  void connect(const FlowMap::Key& from, const FlowMap::Key& to, FlowMap::Way way,
               const FlowMap::Line& line) {
    // An alternate exchange or a dead-letter exchange may not exist.
    if (!map.boxes.contains(from) || !map.boxes.contains(to)) return;
    map.lines[{from, to, way}] += line;
    sources_.insert(from);
    targets_.insert(to);
  }

  void add_exchanges(const std::vector<ListedExchange>& exchanges) {
    for (const ListedExchange& it : exchanges) {
      FlowMap::Box& box = map.boxes[{kExchange, it.definition.name}];
      box.detail = it.definition.type;
      if (it.spec.counters) routers_.insert(it.definition.name);
      box.in = std::max(history_.of(it).rate(Count::kPublish), 0.0);
    }
    for (const ListedExchange& it : exchanges) {
      if (it.spec.alternate_exchange)
        connect({kExchange, it.definition.name}, {kExchange, *it.spec.alternate_exchange},
                kAlternate, {1, ""});
    }
  }

  void add_queue(const QueueRow& queue) {
    const Trend trend = history_.of(queue);
    FlowMap::Box& box = map.boxes[{kQueue, queue.name()}];
    box.detail = name_of(queue.listed.settings.type);
    box.waiting = queue.state.stream ? 0 : queue.state.depth.ready;
    box.severity = QueueDiagnosis(queue, history_).severity();
    box.in = trend.rate(Count::kPublish);
    const config::QueueSettings& settings = queue.listed.settings;
    if (!settings.dead_letter_exchange || settings.delays) return;
    // Messages that left without being consumed count as dead-lettered, although some may have been
    // purged or moved.
    const double gone =
        std::max(box.in - trend.rate({Count::kAck, Count::kDeliverNoAck, Count::kGetNoAck,
                                      Count::kReady, Count::kUnacked}),
                 0.0);
    const std::string key = settings.dead_letter_routing_key.value_or("");
    connect({kQueue, queue.name()}, {kExchange, *settings.dead_letter_exchange}, kDeadLetter,
            {1, key, gone, gone == 0});
    if (settings.dead_letter_exchange->empty()) by_name_.insert(key);
  }

  void add_link(const FederationLinkStatus& link) {
    const FlowMap::Key upstream{kUpstream, link.upstream};
    FlowMap::Box& box = map.boxes[upstream];
    box.detail = link.uri;
    if (!link.error.empty()) box.severity = Severity::kWarning;
    connect(upstream, {link.is_queue ? kQueue : kExchange, link.name}, kFederation,
            {1, "", link.rate});
    link_connections_.insert(link.local_connection);
  }

  void add_publisher(const ConnectionState& connection, const ChannelState& channel) {
    const FlowMap::Key client{kPublisher, connection.label()};
    const double rate = history_.of(connection, channel).rate(Count::kPublish);
    for (const std::string& name : channel.exchanges) {
      const auto exchange = map.boxes.find({kExchange, name});
      if (exchange == map.boxes.end()) continue;
      map.boxes[client].detail = connection.name;
      connect(client, exchange->first, kPublishes,
              {1, "", std::min(rate, exchange->second.in), channel.exchanges.size() == 1});
    }
    if (!channel.exchanges.contains("")) return;
    for (const QueueId& id : channel.queues) {
      const auto queue = by_id_.find(id);
      if (queue != by_id_.end() &&
          (channel.exchanges.size() == 1 || !targets_.contains({kQueue, queue->second->name()})))
        by_name_.insert(queue->second->name());
    }
  }

  void add_consumer(const ConsumerRow& row) {
    const FlowMap::Key client{kConsumer, row.connection->label()};
    map.boxes[client].detail = row.connection->name;
    const CountSelector delivered{Count::kDeliver, Count::kDeliverNoAck};
    const double rate = std::min(history_.of(*row.queue).rate(delivered),
                                 history_.of(*row.connection, *row.channel).rate(delivered));
    connect(
        {kQueue, row.queue->name()}, client, kConsumes,
        {1, "", rate, row.queue->state.depth.consumers == 1 || row.channel->consumers.size() == 1,
         rule_in(row.consumer->arguments)});
  }

  const History& history_;
  std::vector<ConnectionState> connections_;
  const QueueRows queues_;
  const std::unordered_map<QueueId, const QueueRow*> by_id_ = queues_.by_id();
  std::set<FlowMap::Key> sources_, targets_;
  std::set<std::string> link_connections_;  // drawn as upstreams instead of publishers
  std::set<std::string> routers_;           // other exchanges ignore x-rule
  // The default exchange routes to every queue. The map shows that only for the queues in this set,
  // which are known to get messages from it.
  std::set<std::string> by_name_;
};

HttpResponse get_map(Call& call) {
  constexpr std::size_t kUngroupedBoxesMax = 60;
  constexpr std::size_t kBoxesOfAKind = 16;
  const std::string text = call.query("q"), kind = call.query("kind"), first = call.query("first"),
                    last = call.query("last");
  const auto kind_of = [](const FlowMap::Key& key) {
    return FlowMap::kKinds[static_cast<std::size_t>(key.first)];
  };
  const auto chosen = [&](const FlowMap::Key& key) {
    return kind.empty() ? !text.empty() && boost::icontains(key.second, text)
                        : kind == kind_of(key) && first <= key.second && key.second <= last;
  };
  FlowMap map = FlowMapBuilder(call).map;
  if (!kind.empty() || !text.empty()) map.focus(chosen);
  if (map.boxes.size() > kUngroupedBoxesMax) map.group(kBoxesOfAKind, chosen);
  return call.object([&](JsonWriter& out) {
    out.objects("boxes", map.boxes, [&](const auto& one) {
      const auto& [key, box] = one;
      out.field("kind", kind_of(key))
          .field("name", key.second)
          .field("last", box.members > 1 ? box.last : key.second)
          .field("members", box.members)
          .field("chosen", chosen(key));
      out.field("detail", box.detail)
          .field("waiting", box.waiting)
          .field("severity", name_of(box.severity));
    });
    out.objects("lines", map.lines, [&](const auto& one) {
      const auto& [from, to, way] = one.first;
      const FlowMap::Line& line = one.second;
      out.field("from", std::distance(map.boxes.begin(), map.boxes.find(from)))
          .field("to", std::distance(map.boxes.begin(), map.boxes.find(to)));
      out.field("way", FlowMap::kWays[static_cast<std::size_t>(way)])
          .field("count", line.count)
          .field("key", line.key)
          .field("rule", line.rule)
          .field("rate", std::round(line.rate * 10) / 10)
          .field("exact", line.exact)
          .field("others", line.others);
    });
  });
}

}  // namespace

Endpoints map_endpoints() {
  return {{"GET", "map/:vhost", Role::kManagement, get_map}};
}

}  // namespace leveret::server
