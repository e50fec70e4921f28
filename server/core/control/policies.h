#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/catalog.h"
#include "config/model/policy.h"
#include "config/yaml/yaml_loader.h"
#include "server/core/control/vhost.h"
#include "server/core/queues/managed_queues.h"

namespace leveret::server {

// The policies of now, and what they make of a queue or an exchange.
class Policies {
 public:
  Policies() = default;
  explicit Policies(const config::Configuration& configuration);
  Policies(const config::Catalog& catalog, const config::Settings& settings);

  config::EffectiveQueue in_force(const Vhost& vhost, const std::string& name,
                                  const config::QueueSettings& from_arguments) const;
  // True: the exchange's spec has changed.
  bool apply_to(const Vhost& vhost, ExchangeRecord* exchange) const;
  // Only expected-discards applies to the default exchange, whose name for patterns is amq.default.
  config::EffectivePolicy of_default_exchange(const Vhost& vhost) const;
  // See config::PolicySet::replace().
  std::vector<config::PolicyScope> replace(const config::PolicyDefinition* before,
                                           const config::PolicyDefinition* after,
                                           bool of_operator) {
    return policies_.replace(before, after, of_operator);
  }
  // Returns true if the settings change what in_force() returns.
  bool follow_settings(const config::Settings& settings);
  using Holds =
      std::map<std::pair<std::string, std::string>, config::QueueHold>;  // by vhost and queue
  const Holds& holds() const { return holds_; }
  void set_holds(const std::vector<config::QueueHold>& holds);
  void set_held_alternates(const std::vector<config::AlternateHold>& holds);
  bool keeps_discards() const { return discarded_.max_bytes > 0; }

 private:
  config::EffectiveQueue without_hold(const Vhost& vhost, const std::string& name,
                                      const config::QueueSettings& from_arguments) const;

  config::PolicySet policies_;
  Holds holds_;
  std::map<std::pair<std::string, std::string>, std::string>
      held_alternates_;  // by vhost and exchange
  config::Compatibility compatibility_;
  ManagedQueues::Limits subscription_limits_ = managed_queues->default_limits({});
  config::DiscardedSettings discarded_;
};

// `fresh`: of an object that is new, about which nothing is said unless a policy applies.
void log_policy(std::string_view kind, const Vhost& vhost, const std::string& name,
                const config::EffectivePolicy& policy, bool fresh);

}  // namespace leveret::server
