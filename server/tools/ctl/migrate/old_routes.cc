#include "server/tools/ctl/migrate/old_routes.h"

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace leveret::ctl::migration {

OldRoutes::OldRoutes(const Rows& bindings, const Rows& exchanges) {
  std::set<QueueName> of_broker;
  for (const JsonFields& row : bindings) {
    const QueueName source{row.text("vhost"), row.text_or("source")};
    if (source.name.empty()) queues_.insert({source.vhost, row.text("destination")});
    if (source.name.starts_with("amq.rabbitmq.")) of_broker.insert(source);
    (row.text("destination_type") == "queue" ? to_queues_ : to_exchanges_)
        .emplace(source, row.text("destination"));
  }
  for (const JsonFields& row : exchanges) {
    const JsonFields arguments = row.object("arguments");
    if (const auto alternate = arguments.get("alternate-exchange").string())
      to_exchanges_.emplace(QueueName{row.text("vhost"), row.text("name")}, *alternate);
  }
  for (const QueueName& exchange : of_broker) {
    for (const std::string& queue : queues_behind(exchange, SIZE_MAX))
      fed_by_broker_.insert({exchange.vhost, queue});
  }
}

std::set<std::string> OldRoutes::queues_behind(const QueueName& exchange, std::size_t most) const {
  std::set<std::string> queues;
  std::set<std::string> visited{exchange.name};
  for (std::vector<std::string> open{exchange.name}; !open.empty();) {
    const QueueName source{exchange.vhost, std::move(open.back())};
    open.pop_back();
    for (auto [at, end] = to_queues_.equal_range(source); at != end; ++at) {
      queues.insert(at->second);
      if (queues.size() == most) return queues;
    }
    for (auto [at, end] = to_exchanges_.equal_range(source); at != end; ++at) {
      if (visited.insert(at->second).second) open.push_back(at->second);
    }
  }
  return queues;
}

bool OldRoutes::feeds_another_queue(const QueueFacts& queue) const {
  const std::optional<std::string> exchange = queue.text("dead-letter-exchange");
  if (!exchange) return false;
  const auto& [vhost, name] = queue.id();
  if (const auto key = queue.text("dead-letter-routing-key"); key && exchange->empty())
    return *key != name && queues_.contains({vhost, *key});
  const std::set<std::string> targets = queues_behind({vhost, *exchange}, 2);
  return targets.size() > targets.count(name);
}

}  // namespace leveret::ctl::migration
