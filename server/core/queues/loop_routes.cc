#include "server/core/queues/loop_routes.h"

namespace leveret::server {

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
  view->routes = std::move(routes);
}

}  // namespace leveret::server
