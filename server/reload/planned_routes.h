#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "exchange/router.h"
#include "server/reload/plan.h"

namespace leveret::server {

// Exchanges and queues of one vhost.
struct RoutePath {
  void add(const RoutePath& other);

  std::set<std::string> exchanges, queues;
};

// What a plan changes in the routes of all vhosts.
struct RouteChanges {
  RouteChanges(const Control& control, const FilePlan& plan);

  RemovedBindings removed;
  std::map<PlanName, std::vector<exchange::Binding>> added;         // by their sources
  std::map<PlanName, const config::ExchangeDefinition*> exchanges;  // new, or with new arguments
  std::set<PlanName> queues;                                        // new
};

// A copy of a vhost's route tables, before or after a plan, in which the real router tries
// messages. It has only what can be reached from the exchanges that were loaded.
class PlannedRoutes {
 public:
  // `changes` is null for the routes before the plan. It and `policies` must outlive this object.
  PlannedRoutes(const Policies& policies, const RouteChanges* changes)
      : policies_(policies), changes_(changes) {}

  // On the control loop. Returns everything that the dead letters of such a queue could reach.
  const RoutePath& load(const Vhost& vhost, const config::QueueSettings& settings);

  // The others are for one thread at a time. REQUIRES: the exchange was loaded.
  struct Probe {
    RoutePath path;
    bool depends_on_content = false;
  };
  Probe probe(exchange::RouteRequest request, bool is_dead_letter);
  // Null: there is no such exchange.
  const ExchangeRecord* exchange(const std::string& name) const;

 private:
  // Returns false if there is no such object.
  bool add_exchange(const Vhost& vhost, const std::string& name);
  bool add_queue(const Vhost& vhost, const std::string& name);
  // Returns where the bindings and the alternate of the exchange lead.
  const RoutePath& add_bindings(const Vhost& vhost, const std::string& source);

  const Policies& policies_;
  const RouteChanges* const changes_;
  exchange::RouteBuilder routes_;
  exchange::Router router_{/*random_seed=*/1};
  std::map<std::string, ExchangeRecord> exchanges_;
  std::set<std::string> queues_;
  std::vector<std::string> queue_names_;  // by QueueId::index
  std::map<std::string, RoutePath> next_steps_;
  // By exchange. For the default exchange, also by routing key.
  std::map<std::pair<std::string, std::optional<std::string>>, RoutePath> reachable_;
};

}  // namespace leveret::server
