#include "server/core/queues/loop_routes.h"

#include "server/core/queues/home_queues.h"
#include "server/core/queues/vhost_observers.h"

namespace leveret::server {
namespace {

void update_observers(VhostView& view) {
  const exchange::RouteTables& tables = view.routes->tables();
  if (!tables.tracing && (!view.observers || view.observers->tails.empty()))
    return view.observers.reset();
  if (!view.observers) view.observers = std::make_shared<VhostObservers>();
  view.observers->queue_names.follow(tables);
}

}  // namespace

std::shared_ptr<const VhostView> LoopRoutes::find(std::string_view name) const {
  loop_.assert_home();
  const auto at = vhosts_.find(name);
  return at == vhosts_.end() ? nullptr : at->second;
}

std::map<std::string, ExchangeTallies::Flows> LoopRoutes::take_flows() {
  loop_.assert_home();
  std::map<std::string, ExchangeTallies::Flows> all;
  for (const auto& [name, view] : vhosts_) {
    if (auto flows = view->tallies->take(); !flows.empty()) all[name] = std::move(flows);
  }
  return all;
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
  const bool tracing = routes->tables().tracing;
  const bool tracing_changes = view->routes && view->routes->tables().tracing != tracing;
  view->routes = std::move(routes);
  update_observers(*view);
  if (!tracing_changes) return;
  queues_of(loop_).for_each([&](QueueHost& host) {
    if (host.identity().vhost == vhost) host.set_tracing(tracing);
  });
}

void LoopRoutes::set_tails(const std::string& vhost,
                           const std::vector<std::shared_ptr<Tail>>& tails) {
  loop_.assert_home();
  const auto at = vhosts_.find(vhost);
  if (at == vhosts_.end()) return;
  VhostView& view = *at->second;
  if (!view.observers) view.observers = std::make_shared<VhostObservers>();
  view.observers->tails = tails;
  update_observers(view);
}

}  // namespace leveret::server
