#pragma once

#include <map>
#include <memory>
#include <set>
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
  // `catalog`: the definitions of the configuration, and those made at run time.
  Policies(const config::Catalog& catalog, const config::Configuration& configuration,
           std::int64_t store_time_shift);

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
  // Notes which policies the file declares, and takes its holds. Ends suspend_limits().
  // `store_time_shift`: see StoreClock::shift().
  void follow_file(const config::Configuration& configuration, std::int64_t store_time_shift);
  using Name = std::pair<std::string, std::string>;  // a vhost, and a queue or an exchange
  const std::map<Name, config::QueueHold>& holds() const { return holds_; }
  // These queues get no limits and no TTL.
  void suspend_limits(std::set<Name> queues) { suspended_ = std::move(queues); }
  const std::set<Name>& suspended() const { return suspended_; }
  // Whether the policy that sets this key was made at run time.
  bool is_of_run_time(const config::EffectiveKey* key) const;
  // Returns what a hold needs to keep this key as it is now. `stays` has the policies that it need
  // not copy.
  config::HeldKey copy_for_hold(const Name& queue, config::QueueType type, std::string_view key,
                                const config::Catalog& stays) const;
  // The matching policies of the file, as if there were no others.
  config::AppliedPolicies match_in_file(const Name& object, config::PolicyTarget target) const;
  bool keeps_discards() const { return discarded_.max_bytes > 0; }

 private:
  config::EffectiveQueue with_policies(const Name& queue,
                                       const config::QueueSettings& from_arguments,
                                       const config::QueueHold* hold) const;
  void keep_earlier_ttls(const Name& queue, const config::QueueHold& hold,
                         config::QueueSettings* settings) const;

  config::PolicySet policies_;
  config::Catalog file_;  // only its policies
  std::map<Name, config::QueueHold> holds_;
  std::map<Name, std::shared_ptr<const config::PolicyDefinition>> held_alternates_;
  std::set<Name> suspended_;
  std::int64_t store_time_shift_ = 0;
  config::Compatibility compatibility_;
  ManagedQueues::Limits subscription_limits_ = managed_queues->default_limits({});
  config::DiscardedSettings discarded_;
};

// `fresh`: of an object that is new, about which nothing is said unless a policy applies.
void log_policy(std::string_view kind, const Vhost& vhost, const std::string& name,
                const config::EffectivePolicy& policy, bool fresh);

}  // namespace leveret::server
