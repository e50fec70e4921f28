#include "server/management/diagnosis/setup_findings.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "config/model/links_stopped.h"
#include "config/model/password.h"
#include "config/model/pattern.h"
#include "config/model/setting_table.h"
#include "config/model/uri_options.h"
#include "protocol/base/words.h"
#include "server/core/durability/lost_and_found.h"
#include "server/core/routers/routers.h"
#include "server/management/diagnosis/shovel_findings.h"
#include "server/management/ui/texts.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/net/service.h"
#include "server/runtime/options/exposure.h"

namespace leveret::server {
namespace {

Finding setup_finding(Severity severity, std::string_view trouble, std::string_view kind,
                      const ObjectName& object,
                      const std::map<std::string_view, TextValue>& values) {
  const auto text = [=] { return format_text("attention." + std::string(trouble), values); };
  return {severity, trouble, kind, object.vhost, object.name, text};
}

// Only a default port can be missing. Any other port stops the start if it cannot be opened.
void add_closed_ports(std::vector<Finding>& all, const BrokerContext& node) {
  const auto check = [&](Service service, std::string_view section, std::uint16_t number) {
    const auto serves = [service](const BrokerContext::Port& port) {
      return port.protocol == listener_protocol(service, port.where.tls);
    };
    if (std::ranges::any_of(node.ports(), serves)) return;
    all.push_back(setup_finding(Severity::kWarning, "port_closed", "node", {"", node.name},
                                {{"name", section}, {"port", std::to_string(number)}}));
  };
  if (node.settings.get()->management.enabled)
    check(Service::kManagement, "management", config::kManagementPort);
  if (node.settings.get()->metrics.enabled)
    check(Service::kMetrics, "metrics", config::kMetricsPort);
}

// The UI polls the findings, and a hash can take a tenth of a second, so the last result is kept.
bool accepts_guest_password(const config::UserDefinition& user) {
  static Latest<std::pair<std::string, bool>> last;
  if (const auto known = last.get(); known->first == user.password_hash) return known->second;
  const bool accepts = config::verify_password(user, "guest");
  last.set({user.password_hash, accepts});
  return accepts;
}

void add_open_guest(std::vector<Finding>& all, const BrokerContext& node,
                    const config::Catalog& catalog) {
  const auto settings = node.settings.get();
  const config::UserDefinition* guest = catalog.users.get({"guest"});
  const auto takes_remote_logins = [](const BrokerContext::Port& port) {
    return serves_other_hosts(port.where) &&
           port.protocol != listener_protocol(Service::kMetrics, port.where.tls);
  };
  if (guest != nullptr && !has_word(settings->loopback_users, guest->name) &&
      std::ranges::count(settings->auth.methods.backends, config::AuthBackend::kInternal) > 0 &&
      std::ranges::any_of(node.ports(), takes_remote_logins) && accepts_guest_password(*guest))
    all.push_back(setup_finding(Severity::kWarning, "guest_open", "node", {"", node.name}, {}));
}

void add_login_queue(std::vector<Finding>& all, const BrokerContext& node) {
  // Fewer logins cause a wait of only a second or two.
  constexpr std::uint64_t kLoginsMin = 20;
  const PasswordChecks::Load load = node.users.get()->services->passwords.load();
  if (load.waiting + load.dropped < kLoginsMin) return;
  all.push_back(setup_finding(Severity::kWarning, "login_queue", "node", {"", node.name},
                              {{"n", load.waiting + load.dropped}, {"limit", load.parallel}}));
}

void add_findings_of_loading(std::vector<Finding>& all, const BrokerContext& node) {
  if (const std::string& name = node.started_with.cluster_name;
      !name.empty() && name != node.cluster_name()) {
    const std::string reason = "cluster_name is not applied, because the name '" +
                               node.cluster_name() +
                               "' was set at run time or identifies federation links. When their "
                               "upstream queues are empty, run leveretctl set_cluster_name";
    all.push_back(setup_finding(Severity::kWarning, "setting_ignored", "node", {"", node.name},
                                {{"reason", reason}}));
  }
  const auto findings = node.configuration_findings.get();
  for (const config::ConfigurationFinding& it : *findings) {
    const bool loses_messages = std::string_view(it.trouble) == "separate_broker";
    all.push_back(setup_finding(loses_messages ? Severity::kAlarm : Severity::kWarning, it.trouble,
                                "node", {"", node.name}, {{"reason", it.text}}));
  }
}

void add_left_objects(std::vector<Finding>& all, const BrokerContext& node) {
  const auto left = node.left_objects.get();
  if (left->empty()) return;
  call_on(node.loops.control(), [&](Loop& loop) {
    for (const LeftObject& it : *left) {
      if (!still_exists(loop.part<Control>(), it)) continue;
      const auto text = [object = it.object, is_binding = it.binding.has_value()] {
        return format_text(is_binding ? "attention.left_file_binding" : "attention.left_file",
                           {{"name", object}});
      };
      all.push_back({Severity::kNotice, "left_file", it.kind, it.vhost, it.name, text});
    }
  });
}

void add_reload_findings(std::vector<Finding>& all, const BrokerContext& node) {
  const ReloadStatus status = node.reloads->status();
  // What is held back has findings of its own.
  if (!status.failure.empty() && status.failure != kPartlyApplied)
    all.push_back(setup_finding(Severity::kWarning, "reload_failed", "node", {"", node.name},
                                {{"reason", status.failure}}));
  for (const std::string& key : status.restart_keys)
    all.push_back(setup_finding(Severity::kNotice, "restart_pending", "node", {"", node.name},
                                {{"key", key}}));
  if (!status.edited_file.empty())
    all.push_back(setup_finding(Severity::kNotice, "reload_pending", "node", {"", node.name},
                                {{"name", status.edited_file}}));
  if (!status.replaced_file.empty())
    all.push_back(setup_finding(Severity::kWarning, "file_replaced", "node", {"", node.name},
                                {{"name", status.replaced_file}}));
  add_left_objects(all, node);
  const auto held = node.held_changes.get();
  std::set<std::string_view> held_objects;
  for (const HeldChange& it : *held) {
    // A conflict is reported as drift.
    if (it.is_conflict) continue;
    held_objects.insert(it.object);
    all.push_back(setup_finding(Severity::kWarning, "change_held", it.kind,
                                {it.vhost, it.kind == "node" ? node.name : it.name},
                                {{"reason", it.text()}}));
  }
  for (const Drift& drift : find_drift(node, *node.file_definitions.get())) {
    if (drift.state != Drift::State::kConflict && held_objects.contains(drift.object)) continue;
    const auto text = [drift] {
      return format_text(drift.state == Drift::State::kMissing     ? "attention.drift_missing"
                         : drift.state == Drift::State::kArguments ? "attention.drift_arguments"
                                                                   : "attention.drift_conflict",
                         {{"name", drift.object}, {"reason", drift.difference}});
    };
    all.push_back({Severity::kWarning, "config_drift", drift.kind, drift.vhost, drift.name, text});
  }
}

// Returns a key of the policy that skips classic queues, and that this one gets from nowhere else.
std::string_view skipped_policy_key(const config::PolicyDefinition& policy,
                                    const QueueRecord& queue) {
  for (const auto& entry : protocol::FieldTable(policy.definition)) {
    const config::Setting* key = config::find_policy_key(entry.name);
    if (key != nullptr && key->policy.types == config::Setting::kClassicIfNamed &&
        queue.policy.find(key->key()) == nullptr)
      return key->key();
  }
  return {};
}

// Reports the first classic queue that the policy skips.
void add_skipped_classic_queue(std::vector<Finding>& all, const BrokerContext& node,
                               const config::PolicyDefinition& policy,
                               std::int64_t* comparisons_left) {
  constexpr std::int64_t kBatch = 512;
  std::string error;
  const auto pattern =
      config::Pattern::compile(policy.pattern.empty() ? ".*" : policy.pattern, &error);
  if (!pattern) return;
  const std::string prefix = config::literal_prefix(policy.pattern);
  std::optional<std::string> next = prefix;
  while (next && *comparisons_left > 0) {
    // The pattern may be slow, so the control loop only collects the names, each with its key.
    std::vector<std::pair<std::string, std::string_view>> candidates;
    call_on(node.loops.control(), [&, from = *std::exchange(next, std::nullopt)](Loop& loop) {
      const Vhost* vhost = loop.part<Control>().vhosts.find(policy.vhost);
      if (vhost == nullptr) return;
      for (auto at = vhost->queues.lower_bound(from);
           at != vhost->queues.end() && at->first.starts_with(prefix); ++at) {
        const auto& [name, queue] = *at;
        if (--*comparisons_left % kBatch == 0) {
          next = name;
          return;
        }
        // A broad pattern also matches reply queues, for which nobody wants retries.
        if (queue.in_force->type == config::QueueType::kClassic && !queue.exclusive &&
            is_routable(name, queue))
          candidates.emplace_back(name, skipped_policy_key(policy, queue));
      }
    });
    for (const auto& [name, key] : candidates) {
      if (key.empty() || !pattern->matches(name)) continue;
      return all.push_back(setup_finding(Severity::kNotice, "skips_classic", "policy",
                                         {policy.vhost, policy.name},
                                         {{"key", key}, {"name", name}}));
    }
  }
}

void add_skipped_classic_queues(std::vector<Finding>& all, const BrokerContext& node,
                                const config::Keyed<config::PolicyDefinition>& policies) {
  // The UI polls the findings, so their cost must not grow with policies times queues.
  std::int64_t comparisons_left = 200'000;
  for (const auto& [id, policy] : policies) {
    if (comparisons_left > 0 && !config::classic_queue_warning(policy).empty())
      add_skipped_classic_queue(all, node, policy, &comparisons_left);
  }
}

void add_unordered_groups(std::vector<Finding>& all, const Suspects& stats) {
  const auto has_groups = [](const QueueRow& row) { return row.listed.settings.limits_groups(); };
  if (std::ranges::none_of(stats.queues, has_groups)) return;
  struct Consumers {
    int count = 0;
    const ConnectionState* without_acks = nullptr;
  };
  std::map<const QueueRow*, Consumers> by_queue;
  for (const ConsumerRow& row : consumer_rows(stats.connections, stats.queues)) {
    if (!has_groups(*row.queue) || !row.is_active()) continue;
    ++by_queue[row.queue].count;
    if (row.consumer->terms.no_ack) by_queue[row.queue].without_acks = row.connection;
  }
  for (const auto& [queue, consumers] : by_queue) {
    if (consumers.count < 2 || consumers.without_acks == nullptr) continue;
    all.push_back(setup_finding(Severity::kWarning, "groups_unordered", "queue",
                                {queue->vhost(), queue->name()}, {}));
    all.back().consumer = consumers.without_acks;
  }
}

void add_lost_queues(std::vector<Finding>& all, const QueueRows& queues) {
  for (const QueueRow& row : queues) {
    if (row.state.messages() == 0 || !is_lost_queue(row.listed.definition)) continue;
    all.push_back(setup_finding(Severity::kWarning, "lost_and_found", "queue",
                                {row.vhost(), row.name()}, {{"n", row.state.messages()}}));
  }
}

void add_refused_control_messages(std::vector<Finding>& all, const BrokerContext& node,
                                  const Suspects& stats) {
  // A subscriber gets no answer, so it takes a while until somebody misses its messages.
  constexpr std::int64_t kShownMs = 3'600'000;
  std::vector<RouterName> routers;
  for (const ListedExchange& row : stats.exchanges) {
    if (row.spec.counters && row.spec.counters->malformed > 0)
      routers.push_back({row.definition.vhost, row.definition.name});
  }
  if (routers.empty()) return;
  call_on(node.loops.control(), [&](Loop& loop) {
    for (const RouterName& name : routers) {
      const auto report = loop.part<Routers>().report(name);
      if (!report || report->refused.empty()) continue;
      const std::int64_t age_ms =
          std::max<std::int64_t>(loop.wall_ms() - report->refused.front().wall_ms, 0);
      if (age_ms > kShownMs) continue;
      all.push_back(setup_finding(Severity::kWarning, "control_refused", "exchange",
                                  {name.vhost, name.exchange},
                                  {{"n", report->refused_count}, {"time", duration_text(age_ms)}}));
    }
  });
}

void add_ignored_rules(std::vector<Finding>& all, const BrokerContext& node) {
  call_on(node.loops.control(), [&all](Loop& loop) {
    for (const auto& [name, vhost] : loop.part<Control>().vhosts.all()) {
      for (const auto& [source, count] : vhost->routes.ignored_rules())
        all.push_back(setup_finding(Severity::kWarning, "rule_ignored", "exchange", {name, source},
                                    {{"n", count}}));
    }
  });
}

void add_link_typos(std::vector<Finding>& all, const config::Catalog& catalog, Shovels& shovels) {
  for (const auto& [id, parameter] : catalog.parameters) {
    const std::string warning = config::uri_option_warning(parameter);
    if (warning.empty()) continue;
    const bool is_shovel = parameter.component == config::ParameterDefinition::kShovel;
    all.push_back(setup_finding(Severity::kNotice, "uri_option", is_shovel ? "shovel" : "upstream",
                                {parameter.vhost, parameter.name}, {{"reason", warning}}));
  }
  for (const auto& shovel : shovels.list()) {
    const ShovelProgress& progress = shovel->progress();
    if (!progress.created_source || progress.forwarded > 0 || progress.pending > 0) continue;
    all.push_back(setup_finding(Severity::kNotice, "source_created", "shovel",
                                {shovel->definition().vhost, shovel->definition().name},
                                {{"name", shovel->settings().source.queue.value_or("")}}));
  }
}

}  // namespace

void add_setup_findings(std::vector<Finding>& all, const BrokerContext& node, const Suspects& stats,
                        Shovels& shovels) {
  const auto catalog = node.registry.in_force();
  add_closed_ports(all, node);
  add_open_guest(all, node, *catalog);
  add_login_queue(all, node);
  if (config::are_links_stopped(*catalog))
    all.push_back(setup_finding(Severity::kWarning, "links_stopped", "node", {"", node.name}, {}));
  add_findings_of_loading(all, node);
  add_skipped_classic_queues(all, node, catalog->policies);
  add_skipped_classic_queues(all, node, catalog->operator_policies);
  add_unordered_groups(all, stats);
  add_lost_queues(all, stats.queues);
  add_shovel_backlogs(all, *catalog, stats.queues, shovels);
  add_refused_control_messages(all, node, stats);
  add_ignored_rules(all, node);
  add_reload_findings(all, node);
  add_link_typos(all, *catalog, shovels);
}

}  // namespace leveret::server
