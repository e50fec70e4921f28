#include "server/reload/plan_report.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <map>
#include <set>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/model/setting_table.h"
#include "config/skipped_entries.h"
#include "protocol/base/words.h"
#include "server/core/control/loading/rows.h"
#include "server/reload/catalog_changes.h"

namespace leveret::server {

namespace {

void report_objects(const Control& control, const FilePlan& plan, ReloadReport* report) {
  std::vector<Drift> drifts;
  for (std::size_t at = 0; find_some_drift(control, plan.objects, &at, &drifts);) {
  }
  for (const Drift& drift : drifts) {
    if (drift.state == Drift::State::kMissing) report->add("add", drift.object);
    if (drift.state == Drift::State::kArguments)
      report->add("change", drift.object + ": " + drift.difference);
  }
}

void report_removed_bindings(const Control& control, const FilePlan& plan, ReloadReport* report) {
  const RemovedBindings removed = removed_bindings(control, plan);
  if (removed.empty()) return;
  std::set<PlanName> bound;
  for (const auto& it : plan.objects.bindings) bound.insert({it.vhost, it.source});
  for (const auto& it : plan.objects.exchanges) {
    if (protocol::FieldTable(it.arguments).find(config::kAlternateKey))
      bound.insert({it.vhost, it.name});
  }
  for (const auto& [source, bindings] : removed) {
    for (const exchange::Binding& it : bindings)
      report->add("remove", describe_definition(source.first, it));
    const Vhost& vhost = *control.vhosts.find(source.first);
    if (bound.contains(source) || vhost.routes.source_count(source.second) > bindings.size())
      continue;
    ExchangeRecord record = vhost.exchanges.at(source.second);
    record.alternate_argument.reset();
    plan.policies.apply_to(vhost, &record);
    // A start does not know which exchanges are in use.
    const bool is_used =
        !control.turn.started() || record.counts[Count::kPublish] > 0 || record.flow;
    if (is_used && !record.spec.alternate_exchange)
      report->add("warning", describe_definition("exchange", source.first, source.second) +
                                 " loses its last binding, and will drop what is published to it");
  }
}

void report_left(const config::Configuration& last, const FilePlan& plan,
                 const std::vector<LeftObject>& left_before, ReloadReport* report) {
  std::set<std::string_view> known;
  for (const LeftObject& it : left_before) known.insert(it.object);
  for (const LeftObject& it : plan.left) {
    if (known.contains(it.object)) continue;
    report->add("keep", it.object + " has left the file, and stays" +
                            (it.binding           ? " because a client has declared it too"
                             : it.kind == "vhost" ? "; the next start removes it if it is empty"
                                                  : " until it is deleted"));
  }
  const auto users = config::catalog_of(plan.configuration.definitions).users;
  for (const config::UserDefinition& it : last.definitions.users) {
    if (!users.contains({it.name}) && plan.in_force.users.contains({it.name}))
      report->add("keep",
                  "user '" + it.name + "' was changed at run time, and stays until it is deleted");
  }
}

// Returns the run-time policy that keeps one of these values from taking effect, or null.
// `previous` are the values of the last file, and `policy` is null for arguments.
const config::PolicyDefinition* find_overriding(const FilePlan& plan,
                                                const config::EffectivePolicy& then,
                                                const config::PolicyDefinition* policy,
                                                const std::string& previous,
                                                const std::string& values) {
  const auto is_same = [policy](const auto& it) { return it->name == policy->name; };
  if (policy != nullptr && std::ranges::none_of(then.policies, is_same)) {
    const auto winner = std::ranges::find(then.policies, false, &config::PolicyDefinition::merge);
    return winner == then.policies.end() ? nullptr : winner->get();
  }
  for (const auto& [name, value] : protocol::FieldTable(values)) {
    const auto old = protocol::FieldTable(previous).find(name);
    const config::Setting* argument = config::find_queue_argument(name);
    const config::EffectiveKey* key = then.find(argument != nullptr ? argument->key() : name);
    if ((!old || !protocol::equivalent(*old, value)) && plan.policies.is_of_run_time(key))
      return key->policy.get();
  }
  return nullptr;
}

void report_overridden_changes(const Control& control, const FilePlan& plan, ReloadReport* report) {
  if (plan.made.policies.empty() && plan.made.operator_policies.empty()) return;
  const PlannedQueues queues(control, plan);
  std::set<std::string> reported;
  const auto check = [&](const PlanName& queue, const config::PolicyDefinition* policy,
                         const std::string& previous, const std::string& values) {
    const std::string in_queue = describe_definition("queue", queue.first, queue.second);
    const std::string what = policy == nullptr
                                 ? "the arguments of " + in_queue
                                 : describe_definition("policy", policy->vhost, policy->name);
    if (reported.contains(what) || plan.policies.holds().contains(queue)) return;
    const config::EffectivePolicy then = queues.after(queue)->policy;
    const config::PolicyDefinition* other = find_overriding(plan, then, policy, previous, values);
    if (other == nullptr) return;
    reported.insert(what);
    report->add(
        "warning",
        fmt::format("the run-time policy '{}' overrides the change of {}{}", other->name, what,
                    policy == nullptr ? "" : ", for example on queue '" + queue.second + "'"));
  };
  for (const config::QueueDefinition& it : plan.objects.queues) {
    if (has_new_arguments(control, it))
      check({it.vhost, it.name}, nullptr, queues.record({it.vhost, it.name})->arguments,
            it.arguments);
  }
  if (plan.before.policies == plan.in_force.policies) return;
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    for (const auto& [name, record] : vhost->queues) {
      if (!is_routable(name, record)) continue;
      const auto target = config::target_of(record.from_arguments->type);
      for (const auto& policy : plan.policies.match_in_file({vhost_name, name}, target)) {
        const config::PolicyDefinition* old =
            plan.before.policies.get(config::catalog_key(*policy));
        if (old == nullptr || *old != *policy)
          check({vhost_name, name}, policy.get(), old == nullptr ? "" : old->definition,
                policy->definition);
      }
    }
  }
}

std::string lost_access(const Users& users, const config::AccessTable& access,
                        const config::Settings& settings, const ConnectionState& client,
                        const std::set<std::string>& consumed) {
  // Tokens and the auth service bring their own permissions.
  const auto old = users.table->find(client.user, client.vhost);
  if (!old) return "";
  const bool is_remote = client.kind == ConnectionKind::kClient && !client.peer.is_loopback;
  if (access.find_user(client.user) == nullptr ||
      (is_remote && has_word(settings.loopback_users, client.user)))
    return "is disconnected";
  const auto rights = access.find(client.user, client.vhost);
  if (!rights) return "loses access to vhost '" + client.vhost + "'";
  const auto loses = [&](config::Access kind, const std::string& name) {
    return old->allows(kind, name) && !rights->allows(kind, name);
  };
  for (const std::string& queue : consumed) {
    if (loses(config::Access::kRead, queue)) return "can no longer consume from '" + queue + "'";
  }
  for (const ChannelState& channel : client.channels) {
    for (const std::string& exchange : channel.exchanges) {
      const std::string name = exchange.empty() ? "amq.default" : exchange;
      if (loses(config::Access::kWrite, name)) return "can no longer publish to '" + name + "'";
    }
  }
  return "";
}

void report_full_vhosts(const config::Catalog& in_force, const FilePlan& plan,
                        const QueueRows& queues, ReloadReport* report) {
  std::map<std::string, std::uint64_t> bytes;
  for (const QueueRow& queue : queues) {
    if (!queue.listed.settings.holds_discards)
      bytes[queue.vhost()] += queue.state.bytes() + queue.state.depth.dead_bytes;
  }
  for (const config::VhostDefinition& vhost : plan.configuration.definitions.vhosts) {
    const auto is_full = [size = bytes[vhost.name]](const config::VhostDefinition* it) {
      return it != nullptr && it->limits.max_bytes >= 0 &&
             std::cmp_greater_equal(size, it->limits.max_bytes);
    };
    if (is_full(&vhost) && !is_full(in_force.vhosts.get({vhost.name})))
      report->add("warning",
                  "vhost '" + vhost.name +
                      "' is at its new limit max_bytes, so its publishers will be blocked");
  }
}

}  // namespace

void report_changes(const Control& control, const config::Configuration& last, const FilePlan& plan,
                    const std::vector<LeftObject>& left_before, ReloadReport* report) {
  report_catalog_changes(plan.before, plan.in_force, report);
  report_objects(control, plan, report);
  report_removed_bindings(control, plan, report);
  report_left(last, plan, left_before, report);
  report_overridden_changes(control, plan, report);
  for (const config::ConfigurationFinding& it : plan.configuration.findings) {
    if (std::string_view(it.trouble) == config::kEntrySkipped) report->add("warning", it.text);
  }
}

void report_clients(BrokerContext& node, const FilePlan& plan, const QueueRows& queues,
                    ReloadReport* report) {
  const auto users = node.users.get();
  const config::AccessTable access(plan.in_force, users->table.get());
  const std::vector<ConnectionState> connections = connection_states(node);
  std::map<const ConnectionState*, std::set<std::string>> consumed;
  for (const ConsumerRow& row : consumer_rows(connections, queues))
    consumed[row.connection].insert(row.queue->name());
  std::map<std::string, std::size_t> counts;
  for (const ConnectionState& client : connections) {
    const std::string loss =
        lost_access(*users, access, plan.configuration.settings, client, consumed[&client]);
    if (!loss.empty())
      ++counts[fmt::format("client '{}' of user '{}' {}", client.label(), client.user, loss)];
  }
  for (const auto& [text, count] : counts)
    report->add("revoke", count == 1 ? text : fmt::format("{} ({} connections)", text, count));
  report_full_vhosts(*node.registry.in_force(), plan, queues, report);
}

void log_plan(std::string_view way, const ReloadReport& report) {
  // A first start may add very many queues and bindings. Changes of access are always logged.
  constexpr std::size_t kAddedObjectsMax = 200;
  std::size_t added = 0;
  for (const auto& [action, text] : report.items) {
    const bool adds_object = action == "add" && has_word(std::array{"queue", "exchange", "binding"},
                                                         split_at(text, ' ').first);
    if (action == "skip" || (adds_object && ++added > kAddedObjectsMax)) continue;
    if (action == "error") {
      spdlog::error("{}: {}", way, text);
    } else if (action == "restart") {
      spdlog::warn("{} has changed in {}, which takes effect with the next start", text,
                   report.file);
    } else {
      const bool is_routine = has_word(std::array{"add", "change", "remove", "revoke"}, action);
      spdlog::log(is_routine ? spdlog::level::info : spdlog::level::warn, "{}: {}: {}", way, action,
                  text);
    }
  }
  if (added > kAddedObjectsMax)
    spdlog::info("{}: add: {} more exchanges, queues and bindings", way, added - kAddedObjectsMax);
}

}  // namespace leveret::server
