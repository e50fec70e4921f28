#include "server/reload/planned_routes.h"

#include <memory>

#include "exchange/types/delayed.h"
#include "exchange/types/routing_slip.h"
#include "server/core/control/loading/rows.h"

namespace leveret::server {

void RoutePath::add(const RoutePath& other) {
  exchanges.insert(other.exchanges.begin(), other.exchanges.end());
  queues.insert(other.queues.begin(), other.queues.end());
}

RouteChanges::RouteChanges(const Control& control, const FilePlan& plan)
    : removed(removed_bindings(control, plan)) {
  for (const config::BindingDefinition& it : plan.objects.bindings) {
    if (drift_of(control, it)) added[{it.vhost, it.source}].push_back(to_binding(it));
  }
  for (const config::ExchangeDefinition& it : plan.objects.exchanges) {
    const auto drift = drift_of(control, it);
    if (drift && drift->state != Drift::State::kConflict) exchanges[{it.vhost, it.name}] = &it;
  }
  for (const config::QueueDefinition& it : plan.objects.queues) {
    const Vhost* vhost = control.vhosts.find(it.vhost);
    if (vhost != nullptr && !vhost->queues.contains(it.name)) queues.insert({it.vhost, it.name});
  }
}

bool PlannedRoutes::add_exchange(const Vhost& vhost, const std::string& name) {
  if (exchanges_.contains(name)) return true;
  ExchangeRecord record;
  record.spec.name = name;
  if (changes_ != nullptr && changes_->exchanges.contains({vhost.name, name})) {
    const config::ExchangeDefinition& wanted = *changes_->exchanges.at({vhost.name, name});
    record.spec.type = exchange::parse_exchange_type(wanted.type).value_or(record.spec.type);
    record.spec.arguments = wanted.arguments;
  } else if (const auto at = vhost.exchanges.find(name); at != vhost.exchanges.end()) {
    // The copy shares no counters, cache or history with the exchange.
    record.spec.type = at->second.spec.type;
    record.spec.arguments = at->second.spec.arguments;
  } else {
    return false;
  }
  if (is_router(record.spec)) record.spec.counters = std::make_shared<exchange::RouterCounters>();
  config::parse_exchange_arguments({vhost.name, name}, protocol::FieldTable(record.spec.arguments),
                                   &record.alternate_argument);
  policies_.apply_to(vhost, &record);
  routes_.put_exchange(record.spec);
  exchanges_[name] = std::move(record);
  return true;
}

bool PlannedRoutes::add_queue(const Vhost& vhost, const std::string& name) {
  const auto at = vhost.queues.find(name);
  const bool exists = at != vhost.queues.end()
                          ? is_routable(name, at->second)
                          : changes_ != nullptr && changes_->queues.contains({vhost.name, name});
  if (exists && queues_.insert(name).second) {
    routes_.put_queue(name, {static_cast<std::uint32_t>(queue_names_.size()), 1, 0});
    queue_names_.push_back(name);
  }
  return exists;
}

const RoutePath& PlannedRoutes::add_bindings(const Vhost& vhost, const std::string& source) {
  const auto [at, is_new] = next_steps_.try_emplace(source);
  RoutePath& next = at->second;
  if (!is_new) return next;
  std::vector<exchange::Binding> bindings = vhost.routes.bindings_from(source);
  if (const PlanName name{vhost.name, source}; changes_ != nullptr) {
    if (const auto removed = changes_->removed.find(name); removed != changes_->removed.end()) {
      const BindingSet gone(removed->second.begin(), removed->second.end());
      std::erase_if(bindings, [&gone](const auto& it) { return gone.contains(it); });
    }
    if (const auto added = changes_->added.find(name); added != changes_->added.end()) {
      for (const exchange::Binding& it : added->second) {
        if (!exchange::RouteBuilder::validate(routing_type(exchanges_.at(source).spec), it))
          bindings.push_back(it);
      }
    }
  }
  for (const exchange::Binding& it : bindings) {
    if (!(it.to_exchange ? add_exchange(vhost, it.destination) : add_queue(vhost, it.destination)))
      continue;
    routes_.bind(it);
    (it.to_exchange ? next.exchanges : next.queues).insert(it.destination);
  }
  const auto& alternate = exchanges_.at(source).spec.alternate_exchange;
  if (alternate && add_exchange(vhost, *alternate)) next.exchanges.insert(*alternate);
  return next;
}

const RoutePath& PlannedRoutes::load(const Vhost& vhost, const config::QueueSettings& settings) {
  static const RoutePath kNowhere;
  if (!settings.dead_letter_exchange) return kNowhere;
  const std::string& start = *settings.dead_letter_exchange;
  const auto key = start.empty() ? settings.dead_letter_routing_key : std::nullopt;
  const auto [at, is_new] = reachable_.try_emplace({start, key});
  RoutePath& all = at->second;
  if (!is_new) return all;
  if (key) {
    if (add_queue(vhost, *key)) all.queues.insert(*key);
  } else if (start.empty()) {
    for (const auto& [name, record] : vhost.queues) {
      if (add_queue(vhost, name)) all.queues.insert(name);
    }
  } else if (add_exchange(vhost, start)) {
    all.exchanges.insert(start);
    for (std::vector<std::string> open{start}; !open.empty();) {
      const RoutePath& next = add_bindings(vhost, open.back());
      open.pop_back();
      for (const std::string& name : next.exchanges) {
        if (!all.exchanges.contains(name)) open.push_back(name);
      }
      all.add(next);
    }
  }
  return all;
}

PlannedRoutes::Probe PlannedRoutes::probe(exchange::RouteRequest request, bool is_dead_letter) {
  const exchange::RouteSnapshotRef routes = routes_.snapshot();
  request.probe = request.ignore_delay = request.forwarded = request.deduplicate_later = true;
  if (std::uint64_t work = 0; is_dead_letter && routes->tables().slip_exchanges > 0)
    request.slip_step = step_to_repeat(router_, *routes, request, &work);
  std::vector<exchange::ExchangeSlot> visited;
  request.visited = &visited;
  std::vector<QueueId> ids;
  Probe result{.path = {}, .depends_on_content = !router_.route(*routes, request, &ids).cacheable};
  for (const QueueId& id : ids) result.path.queues.insert(queue_names_.at(id.index));
  for (const exchange::ExchangeSlot slot : visited)
    result.path.exchanges.emplace((*routes->tables().exchanges.find(slot))->name.view());
  return result;
}

const ExchangeRecord* PlannedRoutes::exchange(const std::string& name) const {
  const auto at = exchanges_.find(name);
  return at == exchanges_.end() ? nullptr : &at->second;
}

}  // namespace leveret::server
