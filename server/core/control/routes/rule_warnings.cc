#include "server/core/control/routes/rule_warnings.h"

#include <algorithm>
#include <string>

#include "config/model/router_binding.h"
#include "exchange/content/rule_advice.h"
#include "exchange/types/delayed.h"
#include "protocol/base/words.h"
#include "server/core/control/control.h"
#include "server/core/queues/publish/ingress.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

namespace {

void warn_of_rule(std::string_view vhost, const exchange::ExchangeSpec& source,
                  const exchange::Binding& binding, const std::string& warning) {
  log_of(LogArea::kDefinitions)
      .warn("check the rule that binds {} '{}' to {} '{}' in vhost '{}': {}",
            binding.to_exchange ? "exchange" : "queue", binding.destination,
            is_router(source) ? "router" : "exchange", binding.source, vhost, warning);
}

}  // namespace

void log_rule_warnings(std::string_view vhost, const exchange::ExchangeSpec& source,
                       const exchange::Binding& binding,
                       const std::vector<exchange::Binding>& replaced) {
  if (!is_router(source) && binding.arguments.empty()) return;
  const auto rule_of = [](const exchange::Binding& one) {
    const auto rule = protocol::FieldTable(one.arguments).find(config::kRuleArgument);
    return rule ? rule->payload : std::string_view();
  };
  const std::string_view rule = rule_of(binding);
  const std::vector<std::string> warnings =
      exchange::binding_warnings(binding, routing_type(source));
  const auto has_rule = [&](const exchange::Binding& one) { return rule_of(one) == rule; };
  if (warnings.empty() || std::any_of(replaced.begin(), replaced.end(), has_rule)) return;
  for (const std::string& warning : warnings) warn_of_rule(vhost, source, binding, warning);
}

void log_bypassed_rule(const Vhost& vhost, const exchange::ExchangeSpec& source,
                       const exchange::Binding& binding) {
  if (vhost.routes.exists_with_and_without_rule(binding))
    warn_of_rule(vhost.name, source, binding, std::string(config::kBypassedRuleWarning));
}

void log_rule_advice(Control& control, const std::string& vhost_name, const std::string& source,
                     const queue::Message& sample) {
  constexpr std::size_t kLoggedMax = 1000;
  Vhost* vhost = control.vhosts.find(vhost_name);
  const ExchangeRecord* record = vhost == nullptr ? nullptr : vhost->find_exchange(source);
  if (record == nullptr || control.logged_advice.size() >= kLoggedMax) return;
  exchange::BindingCursor first_step;
  std::vector<exchange::Binding> bindings = vhost->routes.bindings_from(source, &first_step);
  // This keeps the control loop's work at about a millisecond.
  std::size_t bytes = 0;
  std::erase_if(bindings,
                [&bytes](const auto& it) { return (bytes += it.arguments.size()) > 16384; });
  exchange::RouteRequest request = route_request_of(sample, sample.exchange());
  request.work_max /= 50;
  for (const auto& [binding, text] : exchange::advise_on_rules(record->spec, bindings, request)) {
    if (!has_word(exchange::binding_warnings(*binding, routing_type(record->spec)), text) &&
        control.logged_advice.insert(hash_bytes(text, hash_bytes(source, hash_bytes(vhost_name))))
            .second)
      warn_of_rule(vhost_name, record->spec, *binding, "it has left a message out: " + text);
  }
}

}  // namespace leveret::server
