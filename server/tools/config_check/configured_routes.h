#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "config/yaml/yaml_loader.h"
#include "exchange/router.h"
#include "server/core/control/policies.h"
#include "server/core/control/vhost.h"

namespace leveret::server {

// The routing tables that a broker with an empty data directory would build from a configuration.
class ConfiguredRoutes {
 public:
  explicit ConfiguredRoutes(const config::Configuration& configuration);

  // A sentence for each binding that the broker would refuse. Such a binding routes nothing.
  const std::vector<std::string>& refusals() const { return refusals_; }

  // Returns the queues that the message reaches after any delay. If `explanation` is not null, it
  // gets the steps as `leveretctl route` prints them. Throws std::invalid_argument if the broker
  // would refuse the message.
  std::set<std::string> route(const std::string& vhost_name, exchange::RouteRequest request,
                              std::string* explanation = nullptr);

 private:
  void add_exchange(const config::ExchangeDefinition& definition);
  void add_binding(const config::BindingDefinition& definition);

  const Policies policies_;
  std::map<std::string, Vhost> vhosts_;
  std::vector<std::string> queue_names_;  // by QueueId::index
  std::vector<std::string> refusals_;
};

}  // namespace leveret::server
