#include "server/reload/plan.h"

#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <set>
#include <utility>

#include "server/core/control/loading/rows.h"
#include "server/management/api/definitions/shapes.h"
#include "server/reload/planned_state.h"

namespace leveret::server {

namespace {

class Planner {
 public:
  Planner(const Control& control, const config::Configuration& last, const Backlogs& backlogs,
          Consent consent, FilePlan& plan)
      : control_(control), last_(last), backlogs_(backlogs), consent_(consent), plan_(plan) {}

  // An exchange that keeps its old type also keeps its old bindings, and so do the routes to it.
  void hold_conflicts() {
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
      if (it.changes_routing) frozen_.insert({it.vhost, it.name});
    }
    std::set<std::string> full_vhosts;
    const auto refusals = predict_refusals(control_, plan_.objects, plan_.policies);
    if (frozen_.empty() && refusals.empty()) return;
    const auto removed =
        PlannedState(control_, plan_.objects, plan_.policies, plan_.policies).removed_bindings();
    for (const PredictedRefusal& it : refusals) {
      plan_.held.push_back({"vhost", it.vhost, it.vhost, it.text, "", true});
      if (it.router.empty()) full_vhosts.insert(it.vhost);
      if (removed.contains({it.vhost, it.router})) frozen_.insert({it.vhost, it.router});
    }
    const std::set<PlanName> sources = hold_new_bindings(full_vhosts);
    for (const auto& [source, bindings] : removed) {
      if (!sources.contains(source)) continue;
      for (const exchange::Binding& it : bindings)
        keep_binding(source.first, it, "its replacement cannot be applied");
    }
  }

  void hold_queues(const Policies& before) {
    const PlannedState state(control_, plan_.objects, plan_.policies, before);
    std::set<PlanName> queues;
    arrivals_ = state.expected_arrivals(backlogs_);
    for (const auto& [queue, backlog] : arrivals_) queues.insert(queue);
    for (const auto& [queue, backlog] : backlogs_) queues.insert(queue);
    for (const config::QueueDefinition& queue : plan_.objects.queues)
      queues.insert({queue.vhost, queue.name});
    for (const PlanName& queue : queues) review_queue(state, before, queue);
    plan_.policies.set_holds(plan_.configuration.applied.holds);
    for (config::QueueDefinition& queue : plan_.objects.queues) {
      if (plan_.policies.holds().contains({queue.vhost, queue.name}) &&
          has_new_arguments(control_, queue))
        queue.arguments = control_.vhosts.find(queue.vhost)->queues.at(queue.name).arguments;
    }
  }

  void hold_routes_of_waiting_messages(const Policies& before) {
    const PlannedState state(control_, plan_.objects, plan_.policies, before);
    // SIGHUP removes the bindings that have just left the file.
    std::map<std::string, BindingSet> settled;
    if (consent_ == Consent::kPolicies) {
      for (const auto& it : last_.definitions.bindings) settled[it.vhost].insert(to_binding(it));
    }
    for (const auto& [queue, backlog] : backlogs_) {
      const PlannedState::Onward& onward = state.onward_from(queue, backlog);
      const std::string reason = fmt::format("{} of queue '{}' may need it",
                                             count_of_messages(backlog.messages), queue.second);
      for (const exchange::Binding& binding : onward.removed) {
        if (settled[queue.first].insert(binding).second) keep_binding(queue.first, binding, reason);
      }
      for (const config::AlternateHold& hold : onward.removed_alternates)
        keep_alternate(hold, reason);
    }
    plan_.policies.set_held_alternates(plan_.configuration.applied.alternates);
  }

 private:
  void keep_alternate(const config::AlternateHold& hold, const std::string& reason) {
    const auto is_same = [&hold](const config::AlternateHold& it) {
      return it.vhost == hold.vhost && it.exchange == hold.exchange;
    };
    auto& kept = plan_.configuration.applied.alternates;
    if (std::ranges::any_of(kept, is_same) ||
        (consent_ == Consent::kPolicies && std::ranges::none_of(last_.applied.alternates, is_same)))
      return;
    kept.push_back(hold);
    plan_.held.push_back({"exchange", hold.vhost, hold.exchange,
                          "removal of the alternate of " +
                              describe_definition("exchange", hold.vhost, hold.exchange),
                          reason});
  }

  void keep_binding(const std::string& vhost, const exchange::Binding& it,
                    const std::string& reason) {
    using enum config::DestinationKind;
    plan_.objects.bindings.push_back({vhost, it.source, it.destination,
                                      it.to_exchange ? kExchange : kQueue, it.routing_key,
                                      it.arguments});
    plan_.held.push_back(
        {"exchange", vhost, it.source, "removal of the " + describe_definition(vhost, it), reason});
  }

  // Returns the exchanges that must keep their old bindings.
  std::set<PlanName> hold_new_bindings(const std::set<std::string>& full_vhosts) {
    std::set<PlanName> sources = frozen_;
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
                            "it depends on the change of exchange '" +
                                (leads_to_frozen ? it.destination : it.source) + "'"});
      return true;
    });
    // The bindings of queues that are not durable have no rows, so a start makes them again.
    if (control_.turn.started() || control_.stores_non_durable) return sources;
    for (const config::BindingDefinition& it : last_.definitions.bindings) {
      if (sources.contains({it.vhost, it.source})) plan_.objects.bindings.push_back(it);
    }
    return sources;
  }

  // Says how the change endangers the queue's messages. Empty: it does not.
  std::string danger_of(const PlannedState& state, const PlanName& queue,
                        const config::QueueSettings& old,
                        const config::QueueSettings& fresh) const {
    if (!config::is_tighter(old, fresh)) return "";
    const bool loses_route = state.loses_dead_letter_route(queue.first, old, fresh);
    if (loses_route && frozen_.contains({queue.first, fresh.dead_letter_exchange.value_or("")}))
      return "its new dead-letter exchange cannot be applied";
    if (arrivals_.contains(queue) && !state.keeps_dead_letters(queue.first, fresh)) {
      Backlog all = arrivals_.at(queue);
      if (backlogs_.contains(queue)) all.add(backlogs_.at(queue));
      if (const std::string text = overflow_of(old, fresh, all); !text.empty())
        return text + ", counting those that wait for a TTL or a delay";
    }
    if (!backlogs_.contains(queue)) return "";
    const Backlog& backlog = backlogs_.at(queue);
    const std::string messages = count_of_messages(backlog.messages);
    const auto is_lowered = [&](const config::QueueLimit& it) { return it.of(fresh) < it.of(old); };
    const auto shortens = [&](const config::QueueLimit& it) {
      return it.describe_change(old, fresh) + " would shorten the life of " + messages;
    };
    if (loses_route && may_expire(fresh, backlog))
      return messages + " would lose the dead-letter route";
    if (old.keeps_dead_letters() && !fresh.keeps_dead_letters())
      return messages + " would lose at-least-once dead-lettering";
    if (is_lowered(config::kExpiresLimit) && backlog.consumers == 0)
      return shortens(config::kExpiresLimit);
    for (const config::QueueLimit& limit : {config::kAgeLimit, config::kKeyTtlLimit}) {
      if (is_lowered(limit)) return shortens(limit);
    }
    if (state.keeps_dead_letters(queue.first, fresh)) return "";
    // Consumers that keep up take each message long before it would expire.
    constexpr std::int64_t kTtlMargin = 10;
    if (is_lowered(config::kMessageTtlLimit) &&
        backlog.lag_ms >= *fresh.message_ttl_ms / kTtlMargin)
      return shortens(config::kMessageTtlLimit);
    return overflow_of(old, fresh, backlog);
  }

  void review_queue(const PlannedState& state, const Policies& before, const PlanName& queue) {
    Vhost* vhost = control_.vhosts.find(queue.first);
    const QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(queue.second);
    if (record == nullptr) return;
    const auto under = [&](const Policies& policies) {
      return policies.in_force(*vhost, queue.second, *record->from_arguments).settings;
    };
    const auto earlier = before.holds().find(queue);
    const bool is_held = earlier != before.holds().end();
    const config::QueueSettings fresh = *state.settings_of(queue);
    const config::QueueSettings with_old_arguments = under(plan_.policies);
    const config::QueueSettings old =
        consent_ == Consent::kPolicies && !is_held ? with_old_arguments : under(before);
    std::string reason = danger_of(state, queue, old, fresh);
    const bool waits = (is_held ? earlier->second.waits_for_reload : last_.applied.version == 0) &&
                       config::is_tighter(with_old_arguments, fresh);
    if (reason.empty() && !waits) return;
    auto hold = config::QueueHold::between(
        with_old_arguments, config::loosened(reason.empty() ? with_old_arguments : old, fresh));
    std::tie(hold.vhost, hold.name) = queue;
    hold.waits_for_reload = waits;
    plan_.configuration.applied.holds.push_back(std::move(hold));
    if (waits)
      reason = describe_table_change(record->arguments, state.declared(queue)->arguments) +
               " was not in effect before the upgrade, and only a reload applies it";
    plan_.held.push_back({"queue", queue.first, queue.second,
                          describe_definition("queue", queue.first, queue.second), reason});
  }

  const Control& control_;
  const config::Configuration& last_;
  const Backlogs& backlogs_;
  const Consent consent_;
  FilePlan& plan_;
  Backlogs arrivals_;          // see PlannedState::expected_arrivals()
  std::set<PlanName> frozen_;  // exchanges whose bindings stay as they are
};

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
  if (fresh->is_outdated) return;
  const bool is_new = last.version == 0 || last.file.digest != fresh->as_read.digest;
  fresh->applied.version = last.version + (is_new ? 1 : 0);
  fresh->applied.file = {fresh->as_read.digest, is_new ? now_ms : last.file.time_ms};
}

}  // namespace

FilePlan plan_file(const Control& control, const config::Configuration& last,
                   const config::Catalog& made, config::Configuration fresh,
                   const Backlogs& backlogs, Consent consent) {
  match_existing_bindings(control, &fresh.definitions);
  set_applied_version(last.applied, control.loop.clock().wall_ms(), &fresh);
  const config::Catalog last_file = config::catalog_of(last.definitions);
  const config::Catalog file = config::catalog_of(fresh.definitions);
  FilePlan plan;
  plan.consent = consent;
  plan.made = config::left_by_file(last_file, file, made);
  plan.in_force = config::merged(file, plan.made);
  // A vhost stays when it leaves the file.
  for (const auto& [name, vhost] : control.vhosts.all()) {
    if (!plan.in_force.vhosts.contains({name})) plan.in_force.vhosts.put(vhost->definition);
  }
  plan.in_force.drop_orphans();
  plan.policies = Policies(plan.in_force, fresh.settings);
  plan.objects = fresh.definitions;
  plan.configuration = std::move(fresh);

  Planner planner(control, last, backlogs, consent, plan);
  planner.hold_conflicts();
  if (consent == Consent::kAll) return plan;
  Policies before(config::merged(last_file, made), last.settings);
  before.set_holds(last.applied.holds);
  before.set_held_alternates(last.applied.alternates);
  planner.hold_queues(before);
  // Without a file, no binding is removed.
  if (!plan.configuration.is_empty || plan.configuration.forgets_last)
    planner.hold_routes_of_waiting_messages(before);
  return plan;
}

void suspend_stored_limits(Control& control, const config::StoredDefinitions& stored,
                           const config::Configuration& last, const config::Configuration& fresh) {
  std::vector<config::QueueHold> holds;
  const auto suspend = [&holds](const auto& queue) {
    holds.push_back(config::QueueHold::without_limits());
    holds.back().vhost = queue.vhost;
    holds.back().name = queue.name;
  };
  std::ranges::for_each(last.applied.holds, suspend);
  std::map<PlanName, std::string_view> arguments;
  for (const auto& it : fresh.definitions.queues) arguments[{it.vhost, it.name}] = it.arguments;
  for (const config::StoredQueue& queue : stored.queues) {
    const auto at = arguments.find({queue.definition.vhost, queue.definition.name});
    if (at != arguments.end() && at->second != queue.definition.arguments)
      suspend(queue.definition);
  }
  control.policies.set_holds(holds);
}

}  // namespace leveret::server
