#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "server/tools/ctl/migrate/queue_facts.h"

namespace leveret::ctl::migration {

// Which queues an exchange of the old broker can reach, whatever the routing key is.
class OldRoutes {
 public:
  OldRoutes() = default;
  // The rows of GET /api/bindings and GET /api/exchanges.
  OldRoutes(const Rows& bindings, const Rows& exchanges);

  // Whether the queue gets the broker's events, log lines or traces. The migration causes those
  // itself, so such a queue never stays empty.
  bool is_fed_by_broker(const QueueName& queue) const { return fed_by_broker_.contains(queue); }
  // Whether the dead letters of a queue with these settings can reach another queue.
  bool feeds_another_queue(const QueueFacts& queue) const;

 private:
  using Edges = std::multimap<QueueName, std::string>;  // from an exchange, within its vhost

  std::set<std::string> queues_behind(const QueueName& exchange, std::size_t most) const;

  Edges to_queues_, to_exchanges_;
  std::set<QueueName> queues_, fed_by_broker_;
};

}  // namespace leveret::ctl::migration
