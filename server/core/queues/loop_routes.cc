#include "server/core/queues/loop_routes.h"

#include "exchange/content/router_counters.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

std::shared_ptr<const VhostView> LoopRoutes::find(std::string_view name) const {
  loop_.assert_home();
  const auto at = vhosts_.find(name);
  return at == vhosts_.end() ? nullptr : at->second;
}

void LoopRoutes::install(const std::string& vhost, exchange::RouteSnapshotRef routes) {
  loop_.assert_home();
  if (routes == nullptr) {
    const auto removed = vhosts_.extract(vhost);
    if (removed && on_removed_) on_removed_(*removed.mapped());
    return;
  }
  auto& view = vhosts_[vhost];
  if (!view) view = std::make_shared<VhostView>(VhostView{vhost, nullptr});
  view->routes = std::move(routes);
}

exchange::RouteOutcome LoopRoutes::route(const VhostView& vhost,
                                         const exchange::RouteRequest& request,
                                         std::vector<QueueId>* queues) {
  loop_.assert_home();
  const exchange::RouteOutcome outcome = router_.route(*vhost.routes, request, queues);
  if (outcome.status == exchange::RouteStatus::kTooCostly &&
      request.work_max == config::rule::kMessageWorkMax) {
    report_costly_rule(vhost, request);
  }
  return outcome;
}

void LoopRoutes::report_costly_rule(const VhostView& vhost, const exchange::RouteRequest& request) {
  const exchange::CostlyRule costly = router_.costly_rule();
  if (costly.counters == nullptr) return;
  const auto event =
      costly.counters->costly_rule.note(costly.destination, costly.rule, loop_.now());
  if (!event) return;
  log_of(LogArea::kQueue)
      .warn(
          "router '{}' in vhost '{}' could not route a message of {} bytes, because the rules "
          "exceed the work limit ({} times so far). Simplify or remove the costliest rule, which "
          "binds '{}': {}",
          costly.exchange, vhost.name, request.body.size(), event->count, event->owner,
          event->rule);
}

}  // namespace leveret::server
