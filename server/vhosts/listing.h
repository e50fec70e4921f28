#pragma once

#include <string>
#include <vector>

#include "server/queues/queue_host.h"
#include "server/vhosts/control.h"

// What there is, as copies that any thread may keep. Connections and Policies list themselves.
namespace leveret::server {

struct ListedExchange {
  config::ExchangeDefinition definition;
  config::EffectivePolicy policy;
};
struct ListedQueue {
  config::QueueDefinition definition;
  QueueId id;
  ConnectionId exclusive_owner;  // 0: none
  config::EffectivePolicy policy;
};
struct ListedConsumer {
  std::string vhost;
  std::string queue;
  Consumer consumer;
};

// Sorted by name; bindings by source. Exchanges and bindings are without the default exchange's.
std::vector<config::VhostDefinition> list_vhosts(const Control& control);
std::vector<ListedExchange> list_exchanges(const Vhost& vhost);
std::vector<ListedQueue> list_queues(const Vhost& vhost);
std::vector<exchange::Binding> list_bindings(const Vhost& vhost);

// These ask all loops, and reply on `from`, in no particular order.
void list_queue_states(Loop& from, const Reply<std::vector<QueueState>>& reply);
void list_consumers(Loop& from, const Reply<std::vector<ListedConsumer>>& reply);

}  // namespace leveret::server
