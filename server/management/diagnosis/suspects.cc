#include "server/management/diagnosis/suspects.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>
#include <string_view>
#include <utility>

#include "server/core/control/routes/routing_problems.h"
#include "server/core/durability/lost_and_found.h"
#include "server/core/queues/queue_host.h"
#include "server/core/queues/queue_names.h"
#include "server/management/diagnosis/queue_diagnosis.h"
#include "server/management/statistics/totals.h"

namespace leveret::server {
namespace {

// Whether the queue may have a finding that does not come from QueueDiagnosis.
bool may_have_other_finding(const QueueHost& host, const QueueState& state) {
  return (state.stream && state.stream->costly_rule) || !state.rule_misses.empty() ||
         (state.depth.consumers > 1 && host.settings().group_by) ||
         (state.messages() > 0 && is_shovel_queue(host.identity().name)) ||
         host.identity().vhost == kLostAndFoundVhost;
}

bool may_have_finding(const ExchangeCounts& it) {
  return it.is_router || (it.flow != nullptr && it.flow->counts[FlowCount::kUnroutable] > 0) ||
         (!it.name.empty() && routing_problems(it.vhost, it.vhost.exchanges.find(it.name)->second));
}

// Diagnoses queues batch by batch, and keeps the names of the worst.
class WorstQueues {
 public:
  WorstQueues(const History& history, std::size_t most) : history_(history), most_(most) {}

  // On the queue's loop.
  void add(QueueHost& host) {
    auto& [listed, state] = batch_.emplace_back();
    listed.definition.vhost = host.identity().vhost;
    listed.definition.name = host.identity().name;
    listed.settings = host.settings();
    state = host.report();
  }

  void rank_batch(const std::function<bool(const std::string&)>& shows,
                  const OmittedFinding& omitted) {
    for (auto& queue : batch_) {
      const QueueRow row{queue.first, std::move(queue.second)};
      // A queue with losses is a suspect anyway.
      if (!history_.node().losses().at({row.vhost(), "queue", row.name()}).empty()) continue;
      const QueueDiagnosis diagnosis(row, history_);
      if (diagnosis.trouble().empty() || !shows(row.vhost())) continue;
      worst_.insert(
          {-backlog_weight(diagnosis.trouble_severity(), row.state), {row.vhost(), row.name()}});
      if (worst_.size() <= most_) continue;
      worst_.erase(std::prev(worst_.end()));
      ++omitted_;
      if (omitted)
        omitted({diagnosis.trouble_severity(), diagnosis.trouble(), "queue", row.vhost(),
                 row.name(), nullptr});
    }
    batch_.clear();
  }

  void add_names_to(std::set<ObjectName>* names) const {
    for (const auto& [rank, name] : worst_) names->insert(name);
  }
  std::size_t omitted() const { return omitted_; }

 private:
  const History& history_;
  const std::size_t most_;
  std::vector<std::pair<ListedQueue, QueueState>> batch_;
  std::set<std::pair<std::int64_t, ObjectName>> worst_;  // in the order of their findings
  std::size_t omitted_ = 0;
};

}  // namespace

std::int64_t backlog_weight(Severity severity, const QueueState& queue) {
  // Even an empty message takes space.
  constexpr std::uint64_t kBytesPerMessage = 80;
  constexpr int kSizeBits = 50;
  const std::uint64_t size = backlog_bytes(queue) + queue.messages() * kBytesPerMessage;
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(severity) << kSizeBits |
                                   std::min(size, (std::uint64_t{1} << kSizeBits) - 1));
}

Suspects find_suspects(BrokerContext& node, const History& history, std::size_t most,
                       const std::function<bool(const std::string&)>& shows,
                       const OmittedFinding& omitted) {
  std::vector<ConnectionId> connections;
  std::set<ObjectName> queues, exchanges;
  WorstQueues worst(history, most);
  ObjectVisitors visitors;
  visitors.connection = [&](const ConnectionState& connection) {
    if (std::string_view(connection.flow) == "blocked") connections.push_back(connection.id);
  };
  visitors.queue = [&](QueueHost& host, const QueueState& state) {
    if (may_have_other_finding(host, state)) {
      queues.insert({host.identity().vhost, host.identity().name});
    } else if (QueueDiagnosis::may_have_trouble(state, host.settings())) {
      worst.add(host);
    }
  };
  visitors.after_queue_batch = [&] { worst.rank_batch(shows, omitted); };
  visitors.exchange = [&](const ExchangeCounts& it) {
    if (may_have_finding(it)) exchanges.insert({it.vhost.name, std::string(it.name)});
  };
  visit_objects(node, visitors);

  worst.add_names_to(&queues);
  LossRegister::Losses losses = node.losses().all();
  for (const auto& [site, of_site] : losses)
    (site.kind == "queue" ? queues : exchanges).insert({site.vhost, site.name});
  QueueRows rows = QueueRows::named(node, {queues.begin(), queues.end()});
  for (const QueueRow& row : rows) {
    const std::vector<ConnectionId>& consumers = row.state.consumer_connections;
    connections.insert(connections.end(), consumers.begin(), consumers.end());
  }
  return {connection_states(node, std::move(connections)),
          std::move(rows),
          exchange_rows_named(node, {exchanges.begin(), exchanges.end()}),
          NodeState(node),
          std::move(losses),
          worst.omitted()};
}

}  // namespace leveret::server
