#include "server/core/routers/router_report.h"

#include <utility>

#include "exchange/content/content_matcher.h"
#include "exchange/content/subscription.h"
#include "protocol/utf8.h"
#include "server/core/routers/routers.h"

// Keeps and reports the statistics of routers, and their refused control messages.
namespace leveret::server {

void Routers::find_statistics(const RouterName& name, RouterState* state) {
  // This runs at the end of a turn, which takes the same snapshot a moment later.
  const exchange::RouteSnapshotRef routes = control_.vhosts.find(name.vhost)->routes.snapshot();
  const exchange::ContentMatcher* matcher = exchange::ContentMatcher::find(*routes, name.exchange);
  state->statistics = matcher == nullptr ? nullptr : matcher->statistics();
}

void Routers::sample_rules(RouterState* state) {
  if (!state->statistics || !state->statistics->sample(loop_.now())) return;
  std::erase_if(state->subscribers,
                [state](const auto& entry) { return !state->statistics->has(entry.first); });
}

void Routers::remember_refusal(const RouterName& name, const ControlRequest& request) {
  const auto state = routers_.find(name);
  if (state == routers_.end()) return;
  const std::string& error = request.refusal->text;
  std::deque<RefusedControlMessage>& refused = state->second.refused;
  refused.push_front(
      {loop_.wall_ms(), request.user, std::string(request.refusal->reason),
       error.substr(0, protocol::utf8_cut(error, RefusedControlMessage::kTextBytesMax)),
       request.body_start});
  if (refused.size() > RefusedControlMessage::kKept) refused.pop_back();
}

std::optional<RouterReport> Routers::report(const RouterName& name) {
  loop_.assert_home();
  const ExchangeRecord* router = find(name);
  if (router == nullptr) return std::nullopt;
  RouterReport result{router->spec.router};
  result.rule_count = control_.vhosts.find(name.vhost)->routes.source_count(name.exchange);
  result.refused_count = router->spec.counters->malformed.load();
  const exchange::RouteSnapshotRef routes = control_.vhosts.find(name.vhost)->routes.snapshot();
  if (const auto* matcher = exchange::ContentMatcher::find(*routes, name.exchange))
    result.cost = matcher->cost(nullptr);
  const auto at = routers_.find(name);
  if (at == routers_.end()) return result;
  const RouterState& state = at->second;
  if (state.statistics) result.unmatched = state.statistics->read_unmatched(loop_.now());
  if (state.statistics) result.cost.evaluations = state.statistics->evaluations_per_message();
  result.refused.assign(state.refused.begin(), state.refused.end());
  return result;
}

std::optional<std::vector<ListedRule>> Routers::list_rules(const RouterName& name,
                                                           exchange::BindingCursor* cursor) {
  loop_.assert_home();
  if (find(name) == nullptr) return std::nullopt;
  Vhost& vhost = *control_.vhosts.find(name.vhost);
  const auto state = routers_.find(name);
  const exchange::RuleStatistics* statistics =
      state == routers_.end() ? nullptr : state->second.statistics.get();
  std::vector<ListedRule> rules;
  for (exchange::Binding& bound : vhost.routes.bindings_from(name.exchange, cursor)) {
    ListedRule& rule = rules.emplace_back(ListedRule{std::move(bound)});
    const exchange::Binding& binding = rule.binding;
    if (statistics != nullptr) rule.matches = statistics->read(binding.ordinal, loop_.now());
    if (state != routers_.end() && state->second.subscribers.contains(binding.ordinal))
      rule.subscriber = state->second.subscribers.at(binding.ordinal);
    if (is_subscription(binding)) {
      rule.origin = RuleOrigin::kControlMessage;
    } else if (vhost.file_bindings.contains(binding)) {
      rule.origin = RuleOrigin::kConfiguration;
    }
    const QueueRecord* queue =
        binding.to_exchange ? nullptr : vhost.find_queue(binding.destination);
    rule.to_exclusive_queue = queue != nullptr && queue->exclusive;
  }
  return rules;
}

}  // namespace leveret::server
