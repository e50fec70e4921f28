#include "server/core/control/rule_warnings.h"

#include <algorithm>
#include <string>

#include "config/model/router_binding.h"
#include "exchange/content/rule_advice.h"
#include "exchange/types/delayed.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

void log_rule_warnings(std::string_view vhost, const exchange::ExchangeSpec& source,
                       const exchange::Binding& binding,
                       const std::vector<exchange::Binding>& replaced) {
  if (!is_router(source)) return;
  const auto rule_of = [](const exchange::Binding& one) {
    const auto rule = protocol::FieldTable(one.arguments).find(config::kRuleArgument);
    return rule ? rule->payload : std::string_view();
  };
  const std::string_view rule = rule_of(binding);
  const std::vector<std::string> warnings = exchange::binding_warnings(binding);
  const auto has_rule = [&](const exchange::Binding& one) { return rule_of(one) == rule; };
  if (warnings.empty() || std::any_of(replaced.begin(), replaced.end(), has_rule)) return;
  for (const std::string& warning : warnings) {
    log_of(LogArea::kDefinitions)
        .warn("check the rule that binds {} '{}' to router '{}' in vhost '{}': {}",
              binding.to_exchange ? "exchange" : "queue", binding.destination, binding.source,
              vhost, warning);
  }
}

}  // namespace leveret::server
