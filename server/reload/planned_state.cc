#include "server/reload/planned_state.h"

#include <algorithm>

#include "config/model/router_binding.h"
#include "exchange/types/delayed.h"
#include "server/core/control/loading/file_drift.h"
#include "server/core/control/loading/rows.h"

namespace leveret::server {

PlannedState::PlannedState(const Control& control, const config::Definitions& file,
                           const Policies& policies, const Policies& before)
    : control_(control), policies_(policies), before_(before) {
  for (const auto& it : file.queues) queues_[{it.vhost, it.name}] = &it;
  for (const auto& it : file.exchanges) exchanges_[{it.vhost, it.name}] = &it;
  for (const auto& it : file.bindings) file_bindings_[{it.vhost, it.source}].insert(to_binding(it));
  for (const auto& [name, vhost] : control.vhosts.all()) {
    for (const exchange::Binding& binding : vhost->file_bindings) {
      const PlanName source{name, binding.source};
      if (!file_bindings_[source].contains(binding) && vhost->routes.contains(binding))
        removed_[source].push_back(binding);
    }
  }
}

const config::QueueDefinition* PlannedState::declared(const PlanName& queue) const {
  const auto at = queues_.find(queue);
  return at == queues_.end() ? nullptr : at->second;
}

std::optional<config::QueueSettings> PlannedState::settings_of(const PlanName& queue) const {
  Vhost* vhost = control_.vhosts.find(queue.first);
  if (vhost == nullptr) return std::nullopt;
  const QueueRecord* record = vhost->find_queue(queue.second);
  const config::QueueDefinition* wanted = declared(queue);
  if (record == nullptr && wanted == nullptr) return std::nullopt;
  const config::QueueSettings from_arguments =
      record == nullptr ? settings_from_file(*vhost, QueueRecord(), *wanted)
      : wanted != nullptr && has_new_arguments(control_, *wanted)
          ? settings_from_file(*vhost, *record, *wanted)
          : *record->from_arguments;
  return policies_.in_force(*vhost, queue.second, from_arguments).settings;
}

std::string_view PlannedState::type_of(const PlanName& exchange) const {
  Vhost* vhost = control_.vhosts.find(exchange.first);
  if (const auto* record = vhost == nullptr ? nullptr : vhost->find_exchange(exchange.second))
    return exchange::exchange_type_name(exchange::routing_type(record->spec));
  return exchanges_.contains(exchange) ? std::string_view(exchanges_.at(exchange)->type) : "";
}

const std::vector<exchange::Binding>& PlannedState::bindings_from(const PlanName& exchange) const {
  const auto [at, is_new] = known_bindings_.try_emplace(exchange);
  std::vector<exchange::Binding>& all = at->second;
  if (!is_new) return all;
  if (const Vhost* vhost = control_.vhosts.find(exchange.first)) {
    all = vhost->routes.bindings_from(exchange.second);
    std::erase_if(all, [vhost](const auto& it) { return vhost->file_bindings.contains(it); });
  }
  if (const auto own = file_bindings_.find(exchange); own != file_bindings_.end())
    all.insert(all.end(), own->second.begin(), own->second.end());
  return all;
}

bool PlannedState::is_certain(const std::string& vhost, const exchange::Binding& binding,
                              const std::optional<std::string>& key) const {
  const std::string_view type = type_of({vhost, binding.source});
  if (!binding.ignores_rule &&
      config::has_extra_rule(type, protocol::FieldTable(binding.arguments)))
    return false;
  return type == "fanout" || (type == "topic" && binding.routing_key == "#") ||
         ((type == "topic" || type == "direct") && binding.routing_key == key);
}

std::vector<PlanName> PlannedState::dead_letter_targets(
    const std::string& vhost, const config::QueueSettings& settings) const {
  std::vector<PlanName> targets;
  const auto add = [&](const std::string& queue) {
    if (settings_of({vhost, queue})) targets.emplace_back(vhost, queue);
  };
  const auto& key = settings.dead_letter_routing_key;
  const std::string source = settings.dead_letter_exchange.value_or("");
  if (source.empty()) {
    if (settings.dead_letter_exchange && key) add(*key);
    return targets;
  }
  for (const exchange::Binding& binding : bindings_from({vhost, source})) {
    if (!binding.to_exchange && is_certain(vhost, binding, key)) add(binding.destination);
  }
  return targets;
}

bool PlannedState::keeps_dead_letters(const std::string& vhost,
                                      const config::QueueSettings& settings) const {
  return std::ranges::any_of(dead_letter_targets(vhost, settings), [this](const PlanName& queue) {
    const config::QueueSettings it = *settings_of(queue);
    const QueueRecord* record = control_.vhosts.find(queue.first)->find_queue(queue.second);
    const bool is_durable =
        record != nullptr ? record->durable && !record->exclusive : declared(queue)->durable;
    return is_durable && !it.max_length && !it.max_length_bytes && !it.message_ttl_ms &&
           !it.expires_ms && !it.deduplicates;
  });
}

bool PlannedState::loses_dead_letter_route(const std::string& vhost,
                                           const config::QueueSettings& before,
                                           const config::QueueSettings& after) const {
  return before.dead_letter_exchange && !config::have_same_dead_letter_route(before, after) &&
         dead_letter_targets(vhost, after).empty();
}

bool PlannedState::is_needed(const PlanName& source, const exchange::Binding& removed,
                             const std::optional<std::string>& key) const {
  if (key && type_of(source) == "direct" && removed.routing_key != key) return false;
  return std::ranges::none_of(bindings_from(source), [&](const exchange::Binding& other) {
    return (other.routing_key == removed.routing_key && other.arguments == removed.arguments) ||
           is_certain(source.first, other, key);
  });
}

std::optional<std::string> PlannedState::alternate_of(const PlanName& exchange,
                                                      const Policies& policies) const {
  Vhost* vhost = control_.vhosts.find(exchange.first);
  const ExchangeRecord* record = vhost->find_exchange(exchange.second);
  if (record == nullptr) return std::nullopt;
  ExchangeRecord copy = *record;
  policies.apply_to(*vhost, &copy);
  return copy.spec.alternate_exchange;
}

PlannedState::Onward PlannedState::follow_routes(const PlanName& start,
                                                 const std::optional<std::string>& key) const {
  Onward onward;
  if (start.second.empty() && key) onward.queues.insert(*key);
  std::set<std::string> seen{start.second};
  for (std::vector<std::string> next{start.second}; !next.empty();) {
    const PlanName source{start.first, next.back()};
    next.pop_back();
    bool needs_alternate = true;
    const auto follow = [&](const exchange::Binding& it) {
      if (key && type_of(source) == "direct" && it.routing_key != key) return;
      needs_alternate &= !is_certain(source.first, it, key);
      if (!it.to_exchange) onward.queues.insert(it.destination);
      if (it.to_exchange && seen.insert(it.destination).second) next.push_back(it.destination);
    };
    std::ranges::for_each(bindings_from(source), follow);
    if (removed_.contains(source)) {
      for (const exchange::Binding& binding : removed_.at(source)) {
        if (is_needed(source, binding, key)) follow(onward.removed.emplace_back(binding));
      }
    }
    if (!needs_alternate) continue;
    std::optional<std::string> alternate = alternate_of(source, policies_);
    if (!alternate && (alternate = alternate_of(source, before_)))
      onward.removed_alternates.push_back({source.first, source.second, *alternate});
    if (alternate && seen.insert(*alternate).second) next.push_back(*alternate);
  }
  return onward;
}

const PlannedState::Onward& PlannedState::onward_from(const PlanName& queue,
                                                      const Backlog& backlog) const {
  static const Onward kNowhere;
  const auto settings = settings_of(queue);
  if (!settings || !settings->dead_letter_exchange || !may_expire(*settings, backlog))
    return kNowhere;
  const PlanName start{queue.first, *settings->dead_letter_exchange};
  const auto [at, is_new] = known_routes_.try_emplace({start, settings->dead_letter_routing_key});
  if (is_new) at->second = follow_routes(start, settings->dead_letter_routing_key);
  return at->second;
}

Backlogs PlannedState::expected_arrivals(const Backlogs& backlogs) const {
  // Many queues may share one route to many others.
  std::map<std::pair<std::string, const Onward*>, Backlog> by_route;
  for (const auto& [queue, backlog] : backlogs) {
    const auto settings = settings_of(queue);
    if (settings && (settings->delays || (settings->message_ttl_ms && backlog.consumers == 0)))
      by_route[{queue.first, &onward_from(queue, backlog)}].add(backlog);
  }
  Backlogs arrivals;
  for (const auto& [route, backlog] : by_route) {
    for (const std::string& queue : route.second->queues)
      arrivals[{route.first, queue}].add(backlog);
  }
  return arrivals;
}

}  // namespace leveret::server
