#include "server/core/queues/publish/loop_routes.h"

#include "server/core/queues/home_queues.h"
#include "server/core/queues/inspection/vhost_observers.h"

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

void LoopRoutes::offer_sample(const VhostView& vhost, const exchange::RouteRequest& request) {
  loop_.assert_home();
  // One sample in a second, after a burst of twenty.
  constexpr MonotonicMs kPriceMs = 1000;
  constexpr MonotonicMs kCreditMs = 20 * kPriceMs;
  constexpr std::size_t kBytesMax = 64 << 10;
  if (!on_sample_ || request.body.size() > kBytesMax ||
      samples_paid_until_ > loop_.now() + kCreditMs)
    return;
  for (const exchange::RouteEvent& event : router_.events()) {
    const exchange::Exchange& source = **vhost.routes->tables().exchanges.find(event.exchange);
    if (!source.wants_sample.load(std::memory_order_relaxed) ||
        event.kind != exchange::RouteEvent::Kind::kFiltered)
      continue;
    source.wants_sample = false;
    samples_paid_until_ = std::max(samples_paid_until_, loop_.now()) + kPriceMs;
    const queue::Message::Parts parts{request.exchange, request.routing_key, request.properties,
                                      request.body.size()};
    return on_sample_(vhost.name, std::string(source.name.view()),
                      queue::Message::create(parts, request.body));
  }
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
