#include <iterator>
#include <set>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/queues/queue_host.h"
#include "server/vhosts/control.h"

// Bringing a configuration into force, at start and again on every reload.
namespace leveret::server {
namespace {

// Exchanges that every vhost has.
struct Predeclared {
  const char* name;
  const char* type;
  bool internal;
};
constexpr Predeclared kPredeclared[] = {
    {"amq.direct", "direct", false}, {"amq.fanout", "fanout", false},
    {"amq.topic", "topic", false},   {"amq.headers", "headers", false},
    {"amq.match", "headers", false}, {"amq.rabbitmq.trace", "topic", true},
};

}  // namespace

void Control::put_vhost(const config::VhostDefinition& definition, config::Origin origin) {
  auto& vhost = vhosts_[definition.name];
  const config::Change change = config::put_vhost(definition, origin);
  if (vhost && config::put_vhost(vhost->definition, vhost->origin).row == change.row) {
    vhost->definition = definition;  // not all of it is in the row
    return;
  }
  record(change);
  const bool is_new = !vhost;
  if (is_new) vhost = std::make_unique<Vhost>();
  vhost->name = definition.name;
  vhost->definition = definition;
  vhost->origin = origin;
  if (!is_new) return;
  // They come with the vhost, and stay even if it cannot be stored.
  const bool was_recording = std::exchange(recording_, false);
  for (const Predeclared& exchange : kPredeclared) {
    ExchangeDeclaration wanted;
    wanted.vhost = definition.name;
    wanted.name = exchange.name;
    wanted.type = exchange.type;
    wanted.durable = true;
    wanted.internal = exchange.internal;
    put_exchange(*vhost, wanted, *exchange::parse_exchange_type(exchange.type), std::nullopt);
  }
  recording_ = was_recording;
  changed(*vhost);
}

void Control::apply(const config::Configuration& configuration) {
  const config::Definitions& definitions = configuration.definitions;
  connection_max_ = configuration.settings.limits.connection_max;
  compatibility_ = configuration.settings.compatibility;
  user_limits_.clear();
  for (const config::UserDefinition& user : definitions.users) {
    user_limits_[user.name] = user.limits;
  }
  policies_ = config::PolicySet(definitions.policies, definitions.operator_policies);
  for (const config::VhostDefinition& vhost : definitions.vhosts) {
    put_vhost(vhost, config::Origin::kConfiguration);
  }
  review_vhosts(definitions);
  apply_exchanges(definitions);
  apply_queues(definitions);
  // First, since a policy decides whether a router rejects a binding.
  apply_policies();
  apply_bindings(definitions);
}

void Control::review_vhosts(const config::Definitions& definitions) {
  std::set<std::string> named;
  for (const config::VhostDefinition& vhost : definitions.vhosts) named.insert(vhost.name);
  for (auto at = vhosts_.begin(); at != vhosts_.end();) {
    const Vhost& vhost = *at->second;
    if (named.contains(vhost.name) || vhost.origin != config::Origin::kConfiguration) {
      ++at;
      continue;
    }
    const bool holds_something = vhost.exchanges.size() > std::size(kPredeclared) ||
                                 !vhost.queues.empty() || vhost.routes.binding_count() > 0;
    if (holds_something) {
      spdlog::warn("vhost '{}' is no longer in the configuration; it stays, with what it holds",
                   vhost.name);
    } else if (started_) {
      spdlog::warn("vhost '{}' is no longer in the configuration; it stays until a restart",
                   vhost.name);
    } else {
      record(config::removal(config::put_vhost(vhost.definition, vhost.origin)));
      at = vhosts_.erase(at);
      continue;
    }
    ++at;
  }
}

void Control::apply_exchanges(const config::Definitions& definitions) {
  for (const config::ExchangeDefinition& exchange : definitions.exchanges) {
    ExchangeDeclaration wanted;
    wanted.vhost = exchange.vhost;
    wanted.name = exchange.name;
    wanted.type = exchange.type;
    wanted.durable = exchange.durable;
    wanted.auto_delete = exchange.auto_delete;
    wanted.internal = exchange.internal;
    wanted.arguments = exchange.arguments;
    wanted.origin = config::Origin::kConfiguration;
    declare_exchange(wanted, [wanted](Loop&, const ErrorResult& error) {
      if (error) {
        spdlog::error("configured exchange '{}' in vhost '{}' not applied: {}", wanted.name,
                      wanted.vhost, error->text);
      }
    });
  }
}

void Control::apply_queues(const config::Definitions& definitions) {
  for (const config::QueueDefinition& queue : definitions.queues) {
    QueueDeclaration wanted;
    wanted.vhost = queue.vhost;
    wanted.name = queue.name;
    wanted.loop = take_home();
    wanted.durable = queue.durable;
    wanted.auto_delete = queue.auto_delete;
    wanted.arguments = queue.arguments;
    wanted.origin = config::Origin::kConfiguration;
    declare_queue(wanted, [wanted](Loop&, const QueueDeclared& result) {
      if (result.error) {
        spdlog::error("configured queue '{}' in vhost '{}' not applied: {}", wanted.name,
                      wanted.vhost, result.error->text);
      }
    });
  }
}

void Control::apply_bindings(const config::Definitions& definitions) {
  for (const config::BindingDefinition& binding : definitions.bindings) {
    BindingChange change;
    change.vhost = binding.vhost;
    change.binding = to_binding(binding);
    if (Vhost* vhost = find_vhost(binding.vhost)) {
      const auto earlier = vhost->earlier_file_bindings.extract(change.binding);
      if (earlier) change.binding.ordinal = earlier.value().ordinal;
    }
    change.origin = config::Origin::kConfiguration;
    change_binding(change, [change](Loop&, const ErrorResult& error) {
      if (error) {
        spdlog::error("configured binding from '{}' to '{}' in vhost '{}' not applied: {}",
                      change.binding.source, change.binding.destination, change.vhost, error->text);
      }
    });
  }
}

void Control::log_policy(std::string_view kind, const Vhost& vhost, const std::string& name,
                         const config::EffectivePolicy& policy, bool fresh) {
  if (!spdlog::should_log(spdlog::level::debug)) return;
  if (fresh && policy.policies.empty() && policy.operator_policies.empty()) return;
  spdlog::debug("in force on {} '{}' in vhost '{}': {}", kind, name, vhost.name, policy.to_text());
}

void Control::apply_policies() {
  for (auto& [vhost_name, vhost] : vhosts_) {
    for (auto& [name, record] : vhost->exchanges) {
      const config::EffectivePolicy before = record.policy;
      const bool differs = bring_into_force(*vhost, &record);
      if (before != record.policy) {
        log_policy("exchange", *vhost, name, record.policy, /*fresh=*/false);
      }
      if (!differs) continue;
      vhost->routes.put_exchange(record.spec);
      changed(*vhost);
    }
    for (auto& [name, record] : vhost->queues) {
      auto [settings, policy] = in_force(*vhost, name, record.from_arguments);
      if (policy != record.policy) log_policy("queue", *vhost, name, policy, /*fresh=*/false);
      record.policy = std::move(policy);
      if (settings == record.in_force) continue;
      record.in_force = settings;
      turn_.settings.emplace_back(record.id, std::move(settings));
    }
  }
}

}  // namespace leveret::server
