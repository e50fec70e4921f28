#include "server/reload/plan.h"

#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <set>
#include <utility>

#include "config/metadata/remembered_row.h"
#include "config/skipped_entries.h"
#include "server/core/control/loading/file_arguments.h"
#include "server/core/control/loading/rows.h"
#include "server/management/api/definitions/shapes.h"

namespace leveret::server {

namespace {

// Holds back the changes that no consent can apply.
class Conflicts {
 public:
  Conflicts(const Control& control, const config::Configuration& last, FilePlan& plan)
      : control_(control), last_(last), plan_(plan) {}

  // An exchange that keeps its old type also keeps its old bindings, and so do the routes to it.
  void hold() {
    std::vector<Drift> drifts;
    for (std::size_t at = 0; find_some_drift(control_, plan_.objects, &at, &drifts);) {
    }
    for (const Drift& it : drifts) {
      if (it.state != Drift::State::kConflict) continue;
      plan_.held.push_back(
          {it.kind, it.vhost, it.name, it.object,
           fmt::format("{} cannot be applied; delete the {} first, or undo the change",
                       it.difference, it.kind),
           true});
      if (it.changes_routing)
        frozen_[{it.vhost, it.name}] = "it depends on the change of exchange '" + it.name + "'";
    }
    std::set<std::string> full_vhosts;
    const auto refusals = predict_refusals(control_, plan_.objects, plan_.policies);
    if (frozen_.empty() && refusals.empty()) return;
    const RemovedBindings removed = removed_bindings(control_, plan_);
    for (const PredictedRefusal& it : refusals) {
      plan_.held.push_back({"vhost", it.vhost, it.vhost, it.text, "", true});
      if (it.source.empty()) full_vhosts.insert(it.vhost);
      if (removed.contains({it.vhost, it.source}))
        frozen_.try_emplace({it.vhost, it.source}, "the broker refuses the " + it.text);
    }
    const std::set<PlanName> sources = hold_new_bindings(full_vhosts);
    for (const auto& [source, bindings] : removed) {
      if (!sources.contains(source)) continue;
      for (const exchange::Binding& it : bindings) {
        keep_binding(source.first, it, &plan_);
        plan_.held.push_back({"exchange", source.first, it.source,
                              "removal of the " + describe_definition(source.first, it),
                              "its replacement cannot be applied"});
      }
    }
  }

 private:
  // Returns the exchanges that must keep their old bindings.
  std::set<PlanName> hold_new_bindings(const std::set<std::string>& full_vhosts) {
    std::set<PlanName> sources;
    for (const auto& [exchange, reason] : frozen_) sources.insert(exchange);
    std::erase_if(plan_.objects.bindings, [&](const config::BindingDefinition& it) {
      const Vhost* vhost = control_.vhosts.find(it.vhost);
      const exchange::Binding binding = to_binding(it);
      if (vhost == nullptr || vhost->routes.contains(binding)) return false;
      // Some of the new queues may fit into the vhost, so their bindings are tried.
      if (!binding.to_exchange && full_vhosts.contains(it.vhost) &&
          !vhost->queues.contains(it.destination))
        sources.insert({it.vhost, it.source});
      const bool leads_to_frozen =
          binding.to_exchange && frozen_.contains({it.vhost, it.destination});
      if (!leads_to_frozen && !frozen_.contains({it.vhost, it.source})) return false;
      sources.insert({it.vhost, it.source});
      plan_.held.push_back({"exchange", it.vhost, it.source, describe_definition(it.vhost, binding),
                            frozen_.at({it.vhost, leads_to_frozen ? it.destination : it.source})});
      return true;
    });
    // The bindings of queues that are not durable have no rows, so a start makes them again.
    if (control_.turn.started() || control_.stores_non_durable) return sources;
    for (const config::BindingDefinition& it : last_.definitions.bindings) {
      if (sources.contains({it.vhost, it.source})) plan_.objects.bindings.push_back(it);
    }
    return sources;
  }

  const Control& control_;
  const config::Configuration& last_;
  FilePlan& plan_;
  std::map<PlanName, std::string> frozen_;  // exchanges whose bindings stay as they are, and why
};

config::BindingDefinition definition_of_binding(const std::string& vhost,
                                                const exchange::Binding& it) {
  using enum config::DestinationKind;
  return {vhost,          it.source,   it.destination, it.to_exchange ? kExchange : kQueue,
          it.routing_key, it.arguments};
}

// The exchanges, queues and bindings that the file has applied. At a start, `last` has only those
// that are not durable.
config::Definitions applied_objects(const Control& control, const config::Definitions& last) {
  config::Definitions all;
  all.exchanges = last.exchanges;
  all.queues = last.queues;
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    for (const auto& [name, it] : vhost->exchanges) {
      if (it.origin == config::Origin::kConfiguration)
        all.exchanges.push_back(to_definition(*vhost, it));
    }
    for (const auto& [name, it] : vhost->queues) {
      if (it.origin == config::Origin::kConfiguration && is_routable(name, it))
        all.queues.push_back(to_definition(*vhost, name, it));
    }
    for (const exchange::Binding& it : vhost->file_bindings) {
      if (vhost->routes.contains(it)) all.bindings.push_back(definition_of_binding(vhost_name, it));
    }
  }
  for (const LeftObject& it : find_left_objects(control, {})) {
    if (it.binding) all.bindings.push_back(definition_of_binding(it.vhost, *it.binding));
  }
  if (!control.turn.started())
    all.bindings.insert(all.bindings.end(), last.bindings.begin(), last.bindings.end());
  return all;
}

void keep_skipped_objects(const Control& control, const config::Configuration& last,
                          config::Configuration* fresh) {
  config::keep_last_versions(applied_objects(control, last.definitions), last.applied, fresh);
  // What an operator has deleted since cannot be kept.
  config::Definitions& file = fresh->definitions;
  const config::Keyed<config::VhostDefinition> vhosts = config::catalog_of(file).vhosts;
  const auto lacks_vhost = [&](const auto& it) {
    return !vhosts.contains({it.vhost}) && control.vhosts.find(it.vhost) == nullptr;
  };
  std::erase_if(file.exchanges, lacks_vhost);
  std::erase_if(file.queues, lacks_vhost);
  std::set<PlanName> exchanges, queues;
  for (const auto& it : file.exchanges) exchanges.insert({it.vhost, it.name});
  for (const auto& it : file.queues) queues.insert({it.vhost, it.name});
  const auto exists = [&](const std::string& vhost_name, const std::string& name, bool is_queue) {
    const Vhost* vhost = control.vhosts.find(vhost_name);
    return (is_queue ? queues : exchanges).contains({vhost_name, name}) ||
           (!is_queue && name.starts_with("amq.")) ||
           (vhost != nullptr &&
            (is_queue ? vhost->queues.contains(name) : vhost->exchanges.contains(name)));
  };
  std::erase_if(file.bindings, [&](const config::BindingDefinition& it) {
    return lacks_vhost(it) || !exists(it.vhost, it.source, false) ||
           !exists(it.vhost, it.destination,
                   it.destination_kind == config::DestinationKind::kQueue);
  });
}

// A client and the file may give the same value different types, which would make two bindings.
void match_existing_bindings(const Control& control, config::Definitions* file) {
  for (config::BindingDefinition& wanted : file->bindings) {
    const Vhost* vhost = wanted.arguments.empty() ? nullptr : control.vhosts.find(wanted.vhost);
    if (vhost == nullptr) continue;
    const exchange::Binding binding = to_binding(wanted);
    if (vhost->routes.contains(binding) || !vhost->routes.has_ambiguous_types(binding)) continue;
    for (const exchange::Binding& like : vhost->routes.bindings_like(binding)) {
      if (describe_table_change(like.arguments, wanted.arguments).empty() ||
          table_as_json(like.arguments) == table_as_json(wanted.arguments))
        wanted.arguments = like.arguments;
    }
  }
}

void set_applied_version(const config::AppliedState& last, std::int64_t now_ms,
                         config::Configuration* fresh) {
  fresh->applied.holds.clear();
  fresh->applied.alternates.clear();
  fresh->applied.held_discard_bytes.reset();
  fresh->applied.waiting_exchanges.emplace();
  if (fresh->is_outdated) return;
  const std::string digest = config::is_replicated(*fresh) ? fresh->as_read.digest : "";
  const bool is_new = last.version == 0 || last.file.digest != digest;
  fresh->applied.version = last.version + (is_new ? 1 : 0);
  fresh->applied.file = {digest, is_new ? now_ms : last.file.time_ms};
}

bool lacks_file(const config::Configuration& configuration) {
  return configuration.is_empty && !configuration.forgets_last;
}

}  // namespace

FilePlan plan_file(const Control& control, const config::Configuration& last,
                   const config::Catalog& made, config::Configuration fresh) {
  match_existing_bindings(control, &fresh.definitions);
  if (!fresh.skipped.empty()) keep_skipped_objects(control, last, &fresh);
  config::report_skipped_entries(&fresh);
  set_applied_version(last.applied, control.loop.clock().wall_ms(), &fresh);
  fresh.applied.other_exchange_arguments =
      other_exchange_arguments(control, last.applied, fresh.definitions);
  fresh.applied.queue_arguments = known_queue_arguments(control, last, fresh.definitions);
  const config::Catalog last_file = config::catalog_of(last.definitions);
  const config::Catalog file = config::catalog_of(fresh.definitions);
  FilePlan plan;
  plan.made = config::left_by_file(last_file, file, made);
  plan.in_force = config::merged(file, plan.made);
  plan.before = config::merged(last_file, made);
  for (config::Catalog* catalog : {&plan.before, &plan.in_force}) {
    // A vhost stays when it leaves the file.
    for (const auto& [name, vhost] : control.vhosts.all()) {
      if (!catalog->vhosts.contains({name})) catalog->vhosts.put(vhost->definition);
    }
    catalog->drop_orphans();
  }
  plan.policies_before = Policies(plan.before, last, control.store_time_shift);
  plan.policies = Policies(plan.in_force, fresh, control.store_time_shift);
  if (!lacks_file(fresh)) plan.left = find_left_objects(control, fresh.definitions);
  plan.objects = fresh.definitions;
  plan.configuration = std::move(fresh);
  Conflicts(control, last, plan).hold();
  return plan;
}

RemovedBindings removed_bindings(const Control& control, const FilePlan& plan) {
  RemovedBindings removed;
  if (lacks_file(plan.configuration)) return removed;
  std::map<std::string_view, BindingSet> named;
  for (const auto& it : plan.objects.bindings) named[it.vhost].insert(to_binding(it));
  for (const auto& [name, vhost] : control.vhosts.all()) {
    for (const exchange::Binding& binding : vhost->file_bindings) {
      if (!named[name].contains(binding) && vhost->routes.contains(binding))
        removed[{name, binding.source}].push_back(binding);
    }
  }
  return removed;
}

void keep_binding(const std::string& vhost, const exchange::Binding& binding, FilePlan* plan) {
  plan->objects.bindings.push_back(definition_of_binding(vhost, binding));
}

PlannedQueues::PlannedQueues(const Control& control, const FilePlan& plan)
    : control_(control), plan_(plan) {
  for (const auto& it : plan.objects.queues) declared_[{it.vhost, it.name}] = &it;
}

const QueueRecord* PlannedQueues::record(const PlanName& queue) const {
  Vhost* vhost = control_.vhosts.find(queue.first);
  return vhost == nullptr ? nullptr : vhost->find_queue(queue.second);
}

const config::QueueDefinition* PlannedQueues::declared(const PlanName& queue) const {
  const auto at = declared_.find(queue);
  return at == declared_.end() ? nullptr : at->second;
}

std::optional<config::EffectiveQueue> PlannedQueues::before(const PlanName& queue) const {
  if (record(queue) == nullptr) return std::nullopt;
  return plan_.policies_before.in_force(*control_.vhosts.find(queue.first), queue.second,
                                        *record(queue)->from_arguments);
}

std::optional<config::EffectiveQueue> PlannedQueues::after(const PlanName& queue) const {
  const Vhost* vhost = control_.vhosts.find(queue.first);
  if (vhost == nullptr || (record(queue) == nullptr && declared(queue) == nullptr))
    return std::nullopt;
  return plan_.policies.in_force(*vhost, queue.second, arguments_after(queue));
}

config::QueueSettings PlannedQueues::arguments_after(const PlanName& queue) const {
  const Vhost& vhost = *control_.vhosts.find(queue.first);
  const QueueRecord* existing = record(queue);
  const config::QueueDefinition* wanted = declared(queue);
  if (existing == nullptr) return settings_from_file(vhost, QueueRecord(), *wanted);
  return wanted != nullptr && has_new_arguments(control_, *wanted)
             ? settings_from_file(vhost, *existing, *wanted)
             : *existing->from_arguments;
}

}  // namespace leveret::server
