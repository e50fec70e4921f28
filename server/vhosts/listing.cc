#include "server/vhosts/listing.h"

#include <algorithm>
#include <utility>

#include "server/queues/home_queues.h"
#include "server/vhosts/rows.h"

namespace leveret::server {

std::vector<config::VhostDefinition> list_vhosts(const Control& control) {
  std::vector<config::VhostDefinition> all;
  for (const auto& [name, vhost] : control.vhosts.all()) all.push_back(vhost->definition);
  return all;
}

std::vector<ListedExchange> list_exchanges(const Vhost& vhost) {
  std::vector<ListedExchange> all;
  all.reserve(vhost.exchanges.size());
  for (const auto& [name, record] : vhost.exchanges) {
    all.push_back({to_definition(vhost, record), record.policy});
  }
  return all;
}

std::vector<ListedQueue> list_queues(const Vhost& vhost) {
  std::vector<ListedQueue> all;
  all.reserve(vhost.queues.size());
  for (const auto& [name, record] : vhost.queues) {
    all.push_back({to_definition(vhost, name, record), record.id, record.owner, record.policy});
  }
  std::sort(all.begin(), all.end(), [](const ListedQueue& a, const ListedQueue& b) {
    return a.definition.name < b.definition.name;
  });
  return all;
}

std::vector<exchange::Binding> list_bindings(const Vhost& vhost) {
  std::vector<exchange::Binding> all;
  for (const auto& [name, record] : vhost.exchanges) {
    for (auto& binding : vhost.routes.bindings_from(name)) all.push_back(std::move(binding));
  }
  return all;
}

void list_queue_states(Loop& from, const Reply<std::vector<QueueState>>& reply) {
  const auto list = [](Loop& home) { return queues_of(home).states(); };
  gather<QueueState>(from, list, reply);
}

void list_consumers(Loop& from, const Reply<std::vector<ListedConsumer>>& reply) {
  list_queue_states(from, [reply](Loop& back, const std::vector<QueueState>& queues) {
    std::vector<ListedConsumer> all;
    for (const QueueState& queue : queues) {
      for (const Consumer& consumer : queue.consumers) {
        all.push_back({queue.identity.vhost, queue.identity.name, consumer});
      }
    }
    reply(back, std::move(all));
  });
}

}  // namespace leveret::server
