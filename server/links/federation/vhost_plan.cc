#include "server/links/federation/vhost_plan.h"

#include <utility>

#include "config/model/links_stopped.h"
#include "exchange/types/delayed.h"

namespace leveret::server {
namespace {

bool may_be_federated(const QueueRecord& queue) {
  return !queue.exclusive && queue.in_force->type != config::QueueType::kStream &&
         !protocol::FieldTable(queue.arguments).find("x-internal-purpose");
}

std::shared_ptr<const LinkBindings> federated_bindings(Vhost& vhost,
                                                       const exchange::ExchangeSpec& spec,
                                                       const VhostPlan& before) {
  // Snapshots share an exchange until it changes.
  const auto known = before.bindings.find(spec.name);
  if (known != before.bindings.end() &&
      before.routes->tables().find_exchange(spec.name) ==
          vhost.routes.snapshot()->tables().find_exchange(spec.name))
    return known->second;
  return std::make_shared<const LinkBindings>(
      distinct_bindings(vhost.routes.bindings_from(spec.name), exchange::is_router(spec)));
}

}  // namespace

VhostPlan plan_vhost(Vhost& vhost, const config::Catalog& catalog, const std::string& cluster_name,
                     const VhostPlan& before) {
  VhostPlan plan{vhost.routes.snapshot(), {}, {}};
  std::map<std::string, std::shared_ptr<const config::UpstreamSelection>> by_policy;
  const bool is_stopped = config::are_links_stopped(catalog);
  const auto add_links = [&](const config::PolicyDefinition& policy, LinkPlan link) {
    auto& selection = by_policy[policy.name];
    if (!selection)
      selection = std::make_shared<const config::UpstreamSelection>(
          config::select_upstreams(policy, catalog.parameters));
    link.policy = policy.name;
    link.cluster_name = cluster_name;
    link.vhost = vhost.name;
    link.is_stopped = is_stopped;
    for (const config::SelectedUpstream& upstream : selection->upstreams) {
      link.upstream = {selection, &upstream};
      plan.links.emplace(link.key(), link);
    }
  };
  for (const auto& [name, record] : vhost.exchanges) {
    const config::PolicyDefinition* policy = config::federating_policy(record.policy.policies);
    if (policy == nullptr || name.empty() || record.spec.internal) continue;
    add_links(*policy,
              {.name = name,
               .arguments = record.spec.arguments,
               .exchange_type = std::string(exchange::exchange_type_name(record.spec.type)),
               .durable = record.durable,
               .auto_delete = record.auto_delete});
    plan.bindings[name] = federated_bindings(vhost, record.spec, before);
  }
  for (const auto& [name, record] : vhost.queues) {
    const config::PolicyDefinition* policy = config::federating_policy(record.policy.policies);
    // No upstream can have the name that this broker has generated for a queue.
    if (policy != nullptr && !name.starts_with("amq.") && may_be_federated(record))
      add_links(*policy, {.name = name,
                          .arguments = record.arguments,
                          .queue_id = record.id,
                          .durable = record.durable,
                          .auto_delete = record.auto_delete});
  }
  return plan;
}

}  // namespace leveret::server
