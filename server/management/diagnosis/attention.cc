#include "server/management/diagnosis/attention.h"

#include <algorithm>
#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "config/model/federation_settings.h"
#include "server/core/control/routes/routing_problems.h"
#include "server/core/queues/inspection/exchange_tallies.h"
#include "server/ha/replication/remote_clock.h"
#include "server/management/diagnosis/login_findings.h"
#include "server/management/diagnosis/queue_diagnosis.h"
#include "server/management/diagnosis/resource_findings.h"
#include "server/management/diagnosis/routing_findings.h"
#include "server/management/diagnosis/setup_findings.h"
#include "server/management/diagnosis/vhost_findings.h"
#include "server/management/statistics/low_disks.h"
#include "server/management/ui/texts.h"

namespace leveret::server {
namespace {

using Findings = std::vector<Finding>;

std::function<std::string()> deferred_text(std::string_view key,
                                           const std::map<std::string_view, TextValue>& values) {
  return [=] { return format_text(key, values); };
}

Finding of_node(const BrokerContext& node, Severity severity, std::string_view trouble,
                const std::map<std::string_view, TextValue>& values) {
  return {severity,  trouble,
          "node",    "",
          node.name, [=] { return format_text(fmt::format("attention.{}", trouble), values); },
          INT64_MAX};
}

// `member`: the name of a node of the cluster, which need not be this one.
Finding of_member(const std::string& member, Severity severity, std::string_view trouble,
                  std::string_view text, std::map<std::string_view, TextValue> values) {
  values.emplace("name", member);
  return {severity, trouble, "node", "", "rabbit@" + member, deferred_text(text, values),
          INT64_MAX};
}

// The holders are searched only if the text is wanted.
Finding with_holders(Finding finding, const BrokerContext& node, Resource resource,
                     const Viewer& viewer) {
  finding.text = [begin = std::move(finding.text), &node, resource, viewer] {
    return begin() + holders_text(node, resource, viewer);
  };
  return finding;
}

void add_near_limits(Findings& all, const BrokerContext& node, const NodeState& state,
                     const replication::Status& status, const Viewer& viewer) {
  const auto warn = [&](std::string_view trouble, const TextValue& now, const TextValue& limit) {
    all.push_back(of_node(node, Severity::kWarning, trouble, {{"now", now}, {"limit", limit}}));
  };
  const Alarms::State& alarms = state.alarms;
  const std::uint64_t memory = state.counts[NodeCount::kMemory];
  const std::uint64_t disk = state.counts[NodeCount::kDiskFree];
  if (!alarms.memory_low && memory > alarms.memory_limit / 10 * 9) {
    warn("memory_near", bytes_text(memory), bytes_text(alarms.memory_alarm_at));
    all.back() = with_holders(all.back(), node, Resource::kMemory, viewer);
  }
  if (!alarms.disk_low && status.cluster.empty() && disk / 2 < alarms.disk_limit) {
    warn("disk_near", bytes_text(disk), bytes_text(alarms.disk_limit));
    all.back() = with_holders(all.back(), node, Resource::kDisk, viewer);
  }
  for (const replication::PeerStatus& peer : status.peers) {
    if (alarms.disk_low || !peer.votes || peer.fetches_files || peer.has_disk_alarm) continue;
    const std::uint64_t free = usable_space(status, peer).free;
    if (free / 2 >= alarms.disk_limit) continue;
    all.push_back(of_member(peer.name, Severity::kWarning, "disk_near", "attention.peer_disk_near",
                            {{"now", bytes_text(free)}, {"limit", bytes_text(alarms.disk_limit)}}));
  }
  const NodeFigures& own = state.nodes.front();
  if (own.descriptors > own.descriptors_max / 10 * 9)
    warn("files_near", own.descriptors, own.descriptors_max);
  add_login_findings(all, node);
}

// Returns null if the peer is reachable and up to date.
const char* trouble_of(const replication::PeerStatus& peer, const replication::Status& status) {
  constexpr std::int64_t kLagMs = 5000;
  const bool is_needed = peer.votes && status.is_critical();
  if (peer.has_lost_data) return "peer_empty";
  if (!peer.reachable) {
    if (peer.role == "copy") return "copy_silent";
    return is_needed ? "peer_last" : "peer_silent";
  }
  if (peer.is_too_old) return "peer_too_old";
  if (!peer.damage.empty()) return "peer_damaged";
  if (peer.ms_behind >= kLagMs && !peer.has_disk_alarm) return "peer_behind";
  return is_needed && !peer.is_current ? "peer_not_current" : nullptr;
}

void add_peers(Findings& all, const BrokerContext& node, const replication::Status& status) {
  for (const replication::PeerStatus& peer : status.peers) {
    const std::int64_t skew_ms = peer.clock_skew_ms.value_or(0);
    const auto warn = [&](std::string_view trouble) {
      all.push_back(of_node(
          node, Severity::kWarning, trouble,
          {{"name", peer.name},
           {"time", duration_text(peer.ms_behind)},
           {"damage", peer.damage},
           {"skew", duration_text(std::abs(skew_ms)) + (skew_ms > 0 ? " ahead of" : " behind")},
           {"address", peer.failing_address},
           {"keys", fmt::to_string(fmt::join(peer.differing_keys, ", "))}}));
      if (!status.cluster.empty() && peer.role != "copy") all.back().name = "rabbit@" + peer.name;
    };
    if (const char* trouble = trouble_of(peer, status)) warn(trouble);
    if (!peer.differing_keys.empty()) warn("configuration_differs");
    if (!peer.failing_address.empty()) warn("peer_address");
    if (std::abs(skew_ms) > replication::kClockToleranceMs) warn("clock_skew");
  }
  for (const replication::Outsider& it : status.outsiders) {
    all.push_back(of_node(node, Severity::kWarning,
                          it.has_other_data ? "peer_foreign" : "peer_waiting",
                          {{"name", it.name}, {"address", it.address}}));
    all.back().name = "rabbit@" + it.name;
  }
}

const ConnectionState* busiest_consumer(const std::vector<ConsumerRow>& consumers) {
  const auto busiest = std::max_element(
      consumers.begin(), consumers.end(),
      [](const ConsumerRow& a, const ConsumerRow& b) { return a.unacked() < b.unacked(); });
  return busiest == consumers.end() ? nullptr : busiest->connection;
}

Finding of_loss(const LossSite& site, const ReportedLoss& loss, const QueueLosses* last = nullptr) {
  return {.severity = Severity::kWarning,
          .trouble = loss.trouble(),
          .kind = site.kind,
          .vhost = site.vhost,
          .name = site.name,
          .text = [loss, last] { return loss.text(last); },
          .weight = loss.count(),
          .lost = loss.count(),
          .reason = config::kDiscardReasonNames.at(index_of(loss.what.reason)),
          .age_ms = loss.age_ms,
          .can_be_kept = loss.what.can_be_kept};
}

void add_queue_losses(Findings& all, const QueueRow& queue, const QueueDiagnosis& diagnosis,
                      const ConnectionState* consumer) {
  for (const ReportedLoss& loss : diagnosis.losses()) {
    all.push_back(of_loss({queue.vhost(), "queue", queue.name()}, loss, queue.state.losses.get()));
    all.back().consumer = consumer;
    if (loss.what.dead_letter) all.back().dead_letter = queue.state.losses.get();
  }
}

void add_losses_of_deleted(Findings& all, const BrokerContext& node, const Suspects& stats) {
  LossRegister::Losses left = stats.losses;
  if (left.empty()) return;
  for (const QueueRow& row : stats.queues) left.erase({row.vhost(), "queue", row.name()});
  for (const ListedExchange& row : stats.exchanges)
    left.erase({row.definition.vhost, "exchange", row.definition.name});
  const auto catalog = node.registry.in_force();
  for (const auto& [site, losses] : left) {
    if (!catalog->vhosts.contains({site.vhost})) continue;
    for (const Loss& loss : losses) {
      all.push_back(of_loss(site, {loss, node.clock().now_ms() - loss.last_at}));
      all.back().is_deleted =
          site.kind != "shovel" || !catalog->parameters.contains({site.vhost, "shovel", site.name});
    }
  }
}

std::string backlog_size_text(std::uint64_t bytes) {
  constexpr std::uint64_t kWorthNaming = 1'000'000;
  if (bytes < kWorthNaming) return "";
  return " " + format_text("attention.backlog_size", {{"size", bytes_text(bytes)}});
}

void add_queues(Findings& all, const Suspects& stats, const History& history) {
  std::unordered_map<const QueueRow*, std::vector<ConsumerRow>> consumers;
  for (const ConsumerRow& row : consumer_rows(stats.connections, stats.queues))
    consumers[row.queue].push_back(row);
  for (const QueueRow& queue : stats.queues) {
    const QueueDiagnosis diagnosis(queue, history);
    if (diagnosis.severity() == Severity::kNone) continue;
    const ConnectionState* consumer = busiest_consumer(consumers[&queue]);
    add_queue_losses(all, queue, diagnosis, consumer);
    if (diagnosis.trouble().empty() || diagnosis.is_trouble_a_loss()) continue;
    Finding finding{
        diagnosis.trouble_severity(),
        diagnosis.trouble(),
        "queue",
        queue.vhost(),
        queue.name(),
        [diagnosis, own = std::move(consumers[&queue]), bytes = backlog_bytes(queue.state)] {
          return diagnosis.describe_state(own) + backlog_size_text(bytes);
        },
        backlog_weight(diagnosis.trouble_severity(), queue.state)};
    finding.consumer = consumer;
    if (const auto* policy = queue.listed.policy.pausing_policy()) finding.policy = policy->name;
    all.push_back(std::move(finding));
  }
}

void add_exchange_losses(Findings& all, const ListedExchange& row, const History& history) {
  const LossSite site{row.definition.vhost, "exchange", row.definition.name};
  const config::DiscardReasons expected = row.policy.expected_discards();
  const std::vector<ReportedLoss> losses = find_losses(history.node(), site, expected);
  for (const ReportedLoss& loss : losses) {
    all.push_back(of_loss(site, loss));
    if (loss.trouble() == "unroutable") all.back().exchange = &row;
  }
  if (!row.flow || !losses.empty() || expected[index_of(DiscardReason::kUnroutable)] ||
      !is_idle_broadcast(row.spec.type, row.bindings))
    return;
  const std::int64_t dropped = history.flow_of(row).last_minute(FlowCount::kUnroutable);
  if (dropped <= 0) return;
  all.push_back({Severity::kNotice, "unroutable", site.kind, site.vhost, site.name,
                 deferred_text("attention.no_subscriber", {{"n", dropped}}), dropped});
  all.back().exchange = &row;
}

void add_costly_rule(Findings& all, const BrokerContext& node,
                     const std::optional<exchange::CostlyRuleRecord::Event>& event,
                     std::string_view kind, const ObjectName& object) {
  // Longer than other findings, because a cancelled consumer does not repeat the event.
  constexpr MonotonicMs kShownMs = 600'000;
  if (!event || node.clock().now_ms() - event->at > kShownMs) return;
  const char* text = kind == "queue" ? "attention.costly_filter" : "attention.costly_rule";
  all.push_back(
      {Severity::kWarning, "costly_rule", kind, object.vhost, object.name,
       deferred_text(text, {{"n", event->count}, {"name", event->owner}, {"rule", event->rule}}),
       static_cast<std::int64_t>(event->count)});
}

void add_exchange(Findings& all, const BrokerContext& node, const ListedExchange& row,
                  const History& history) {
  add_exchange_losses(all, row, history);
  if (row.problems) {
    add_routing_findings(all, row, node.clock().now_ms());
    add_costly_rule(all, node, row.problems->costly_rule, "exchange",
                    {row.definition.vhost, row.definition.name});
  }
}

void add_consumer_rules(Findings& all, const BrokerContext& node, const Suspects& stats) {
  for (const QueueRow& row : stats.queues) {
    add_consumer_rule_findings(all, row, node.clock().now_ms());
    if (row.state.stream)
      add_costly_rule(all, node, row.state.stream->costly_rule, "queue", {row.vhost(), row.name()});
  }
}

// An alarm stops every publisher, so not even lost messages may push it off the screen.
Findings worst_first(Findings all) {
  const auto rank = [](const Finding& it) { return std::tuple(it.severity, it.lost, it.weight); };
  std::stable_sort(all.begin(), all.end(),
                   [&rank](const Finding& a, const Finding& b) { return rank(a) > rank(b); });
  return all;
}

void add_clients(Findings& all, const BrokerContext& node, const Suspects& stats,
                 const Viewer& viewer) {
  // The threshold is per minute. A health check that connects every ten seconds stays below it.
  constexpr std::int64_t kFlapping = 10;
  std::map<std::pair<std::string, std::string>, std::int64_t> visits;
  for (const ShortConnection& it : short_connections(node)) {
    if (node.clock().now_ms() - it.ended_at <= 60'000 && viewer.clients_of_user(it.user))
      ++visits[{it.vhost, it.label}];
  }
  for (const auto& [who, count] : visits) {
    if (count >= kFlapping)
      all.push_back({Severity::kNotice, "flapping", "client", who.first, who.second,
                     deferred_text("attention.flapping", {{"name", who.second}, {"n", count}})});
  }
  std::map<std::string, std::vector<const ConnectionState*>> blocked;
  for (const ConnectionState& connection : stats.connections) {
    if (std::string_view(connection.flow) == "blocked" && viewer.clients_of_user(connection.user))
      blocked[connection.vhost].push_back(&connection);
  }
  for (const auto& [vhost, some] : blocked)
    all.push_back({Severity::kWarning, "blocked", "client", vhost, some.front()->name,
                   deferred_text(some.size() == 1 ? "attention.blocked" : "attention.many_blocked",
                                 {{"n", some.size()}, {"name", some.front()->label()}})});
}

// An unreachable upstream breaks all its links, so they share one finding.
void add_failed_links(Findings& all, const std::vector<FederationLinkStatus>& links) {
  std::map<std::pair<std::string, std::string>, std::int64_t> counts;
  const auto problem_of = [](const FederationLinkStatus& link) -> const std::string& {
    return link.error.empty() ? link.blocked : link.error;
  };
  for (const FederationLinkStatus& link : links) {
    if (!problem_of(link).empty()) ++counts[{link.vhost, link.upstream}];
  }
  for (const FederationLinkStatus& link : links) {
    if (problem_of(link).empty()) continue;
    const std::int64_t count = std::exchange(counts[{link.vhost, link.upstream}], 0);
    if (count == 0) continue;
    all.push_back({Severity::kWarning, "down", "upstream", link.vhost, link.upstream,
                   deferred_text(count == 1 ? "attention.link" : "attention.links",
                                 {{"n", count}, {"name", link.name}, {"reason", problem_of(link)}}),
                   count});
  }
}

void add_missing_upstreams(Findings& all, const config::Catalog& catalog) {
  for (const auto& [key, policy] : catalog.policies) {
    const config::UpstreamSelection selection =
        config::select_upstreams(policy, catalog.parameters);
    if (selection.missing.empty()) continue;
    all.push_back({Severity::kWarning, "no_upstream", "policy", policy.vhost, policy.name,
                   deferred_text("attention.no_upstream", {{"name", selection.missing.front()}})});
  }
}

}  // namespace

std::vector<Finding> alarm_findings(const BrokerContext& node, const NodeState& state,
                                    const Viewer& viewer) {
  Findings all;
  const auto raise = [&](std::string_view trouble, NodeCount now, std::uint64_t limit) {
    all.push_back(of_node(node, Severity::kAlarm, trouble,
                          {{"now", bytes_text(state.counts[now])}, {"limit", bytes_text(limit)}}));
  };
  if (state.alarms.disk_low && state.alarms.low_disks.empty())
    raise("disk", NodeCount::kDiskFree, state.alarms.disk_limit);
  for (const LowDisk& low : state.alarms.low_disks)
    all.push_back(
        of_member(low.node, Severity::kAlarm, "disk",
                  state.alarms.disk_low ? "attention.peer_disk" : "attention.peer_disk_spare",
                  {{"now", bytes_text(low.free)}, {"limit", bytes_text(state.alarms.disk_limit)}}));
  if (state.alarms.memory_low) raise("memory", NodeCount::kMemory, state.alarms.memory_limit);
  for (Finding& it : all)
    it = with_holders(it, node, it.trouble == "disk" ? Resource::kDisk : Resource::kMemory, viewer);
  return all;
}

std::vector<Finding> exchange_findings(const BrokerContext& node, const ListedExchange& exchange,
                                       const History& history) {
  Findings all;
  add_exchange(all, node, exchange, history);
  return worst_first(std::move(all));
}

std::vector<Finding> all_findings(const BrokerContext& node, const Suspects& stats,
                                  const History& history, Shovels& shovels, Federation& federation,
                                  const Viewer& viewer) {
  Findings all = alarm_findings(node, stats.node, viewer);
  const replication::Status status = node.replication_status();
  add_near_limits(all, node, stats.node, status, viewer);
  add_vhost_limit_findings(all, node);
  add_peers(all, node, status);
  add_full_vhost_findings(all, node);
  add_queues(all, stats, history);
  for (const ListedExchange& row : stats.exchanges) add_exchange(all, node, row, history);
  add_losses_of_deleted(all, node, stats);
  add_consumer_rules(all, node, stats);
  add_clients(all, node, stats, viewer);
  add_failed_links(all, federation.list());
  add_missing_upstreams(all, *node.registry.in_force());
  add_setup_findings(all, node, stats, shovels);
  for (const auto& shovel : shovels.list()) {
    const std::string reason = shovel->status()->reason;
    if (!reason.empty())
      all.push_back({Severity::kWarning, "down", "shovel", shovel->definition().vhost,
                     shovel->definition().name,
                     deferred_text("attention.shovel", {{"reason", reason}})});
  }
  return worst_first(std::move(all));
}

}  // namespace leveret::server
