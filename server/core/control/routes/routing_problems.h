#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/core/control/vhost.h"

// The functions are for the control loop.
namespace leveret::server {

// What is wrong with the rules or the alternate exchange of one exchange.
struct RoutingProblems {
  RuleMisses rule_misses;
  std::optional<exchange::CostlyRuleRecord::Event> costly_rule;
  std::optional<exchange::SlowRuleRecord::Summary> slow_rules;
  std::optional<exchange::Binding> bypassed_rule;
  // The name at which its chain of alternate exchanges breaks, or empty.
  std::string missing_alternate;
  // It has the argument x-alternate-exchange, and no alternate exchange.
  bool ignores_alternate = false;
};

// Returns null if there are none.
std::shared_ptr<const RoutingProblems> routing_problems(const Vhost& vhost,
                                                        const ExchangeRecord& record);
// Adds what a loop has counted, and logs what is new.
void record_rule_misses(Vhost& vhost, std::string_view exchange, const RuleMisses& added,
                        MonotonicMs now);
void log_ignored_alternate(const Vhost& vhost, const ExchangeRecord& record);

}  // namespace leveret::server
