#include "server/vhosts/apply.h"

#include <set>
#include <string>
#include <utility>

#include "config/exchange_types.h"
#include "server/process/log_area.h"
#include "server/vhosts/bindings.h"
#include "server/vhosts/exchanges.h"
#include "server/vhosts/queues.h"
#include "server/vhosts/rows.h"
#include "server/vhosts/vhosts.h"

namespace leveret::server {
namespace {

void review_vhosts(Control& control, const config::Definitions& definitions) {
  std::set<std::string> named;
  for (const config::VhostDefinition& vhost : definitions.vhosts) named.insert(vhost.name);
  const Vhosts::ByName before = control.vhosts.all();
  for (const auto& [name, kept] : before) {
    const Vhost& vhost = *kept;
    if (named.contains(vhost.name) || vhost.origin != config::Origin::kConfiguration) {
      continue;
    }
    const bool holds_something = vhost.exchanges.size() > config::kPredeclaredExchanges.size() ||
                                 !vhost.queues.empty() || vhost.routes.binding_count() > 0;
    if (holds_something) {
      log_of(LogArea::kDefinitions)
          .warn("vhost '{}' is no longer in the configuration; it stays, with what it holds",
                vhost.name);
    } else if (control.turn.started()) {
      log_of(LogArea::kDefinitions)
          .warn("vhost '{}' is no longer in the configuration; it stays until a restart",
                vhost.name);
    } else {
      control.turn.record(config::removal(config::put_vhost(vhost.definition, vhost.origin)));
      control.vhosts.take(name);
    }
  }
}

void apply_exchanges(Control& control, const config::Definitions& definitions) {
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
    declare_exchange(control, wanted, [wanted](Loop&, const ErrorResult& error) {
      if (error) {
        log_of(LogArea::kDefinitions)
            .error("configured exchange '{}' in vhost '{}' not applied: {}", wanted.name,
                   wanted.vhost, error->text);
      }
    });
  }
}

void apply_queues(Control& control, const config::Definitions& definitions) {
  for (const config::QueueDefinition& queue : definitions.queues) {
    QueueDeclaration wanted;
    wanted.vhost = queue.vhost;
    wanted.name = queue.name;
    wanted.loop = control.homes.take_home();
    wanted.durable = queue.durable;
    wanted.auto_delete = queue.auto_delete;
    wanted.arguments = queue.arguments;
    wanted.origin = config::Origin::kConfiguration;
    declare_queue(control, wanted, [wanted](Loop&, const QueueDeclared& result) {
      if (result.error) {
        log_of(LogArea::kDefinitions)
            .error("configured queue '{}' in vhost '{}' not applied: {}", wanted.name, wanted.vhost,
                   result.error->text);
      }
    });
  }
}

void apply_bindings(Control& control, const config::Definitions& definitions) {
  for (const config::BindingDefinition& binding : definitions.bindings) {
    BindingChange change;
    change.vhost = binding.vhost;
    change.binding = to_binding(binding);
    if (Vhost* vhost = control.vhosts.find(binding.vhost)) {
      const auto earlier = vhost->earlier_file_bindings.extract(change.binding);
      if (earlier) change.binding.ordinal = earlier.value().ordinal;
    }
    change.origin = config::Origin::kConfiguration;
    change_binding(control, change, [change](Loop&, const ErrorResult& error) {
      if (error) {
        log_of(LogArea::kDefinitions)
            .error("configured binding from '{}' to '{}' in vhost '{}' not applied: {}",
                   change.binding.source, change.binding.destination, change.vhost, error->text);
      }
    });
  }
}

}  // namespace

void apply_policies(Control& control) {
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    for (auto& [name, record] : vhost->exchanges) {
      const config::EffectivePolicy before = record.policy;
      const bool differs = bring_into_force(control, *vhost, &record);
      if (before != record.policy) {
        log_policy("exchange", *vhost, name, record.policy, /*fresh=*/false);
      }
      if (!differs) continue;
      vhost->routes.put_exchange(record.spec);
      control.turn.changed(*vhost);
    }
    for (auto& [name, record] : vhost->queues) {
      auto [settings, policy] = control.policies.in_force(*vhost, name, record.from_arguments);
      if (policy != record.policy) log_policy("queue", *vhost, name, policy, /*fresh=*/false);
      record.policy = std::move(policy);
      if (settings == record.in_force) continue;
      record.in_force = settings;
      control.turn.change_settings(record.id, std::move(settings));
    }
  }
}

void apply_configuration(Control& control, const config::Configuration& configuration) {
  const config::Definitions& definitions = configuration.definitions;

  control.policies = Policies(configuration);
  for (const config::VhostDefinition& vhost : definitions.vhosts) {
    put_vhost(control, vhost, config::Origin::kConfiguration);
  }
  review_vhosts(control, definitions);
  apply_exchanges(control, definitions);
  apply_queues(control, definitions);
  // Policies come first, since one decides whether a router rejects a binding.
  apply_policies(control);
  apply_bindings(control, definitions);
}

}  // namespace leveret::server
