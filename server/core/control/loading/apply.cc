#include "server/core/control/loading/apply.h"

#include <set>
#include <string>
#include <utility>

#include "config/model/exchange_types.h"
#include "server/core/control/loading/file_arguments.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/control/vhosts.h"
#include "server/runtime/process/log_area.h"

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
    const std::size_t predeclared =
        config::kPredeclaredExchanges.size() + (name == control.event_vhost ? 1 : 0);
    const bool holds_something = vhost.exchanges.size() > predeclared || !vhost.queues.empty() ||
                                 vhost.routes.binding_count() > 0 ||
                                 control.origins.retaining_vhosts.contains(name);
    if (holds_something) {
      log_of(LogArea::kDefinitions)
          .warn("vhost '{}' is no longer in the configuration; it is kept with its contents",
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

void apply_policies_to_sources(Control& control, const config::Definitions& definitions) {
  std::set<const ExchangeRecord*> done;
  for (const config::BindingDefinition& binding : definitions.bindings) {
    Vhost* vhost = control.vhosts.find(binding.vhost);
    ExchangeRecord* source = vhost == nullptr ? nullptr : vhost->find_exchange(binding.source);
    if (source != nullptr && done.insert(source).second)
      apply_policies_to(control, *vhost, binding.source, *source);
  }
}

void apply_bindings(Control& control, const config::Definitions& definitions) {
  for (const config::BindingDefinition& binding : definitions.bindings) {
    BindingChange change;
    change.vhost = binding.vhost;
    change.binding = to_binding(binding);
    if (binding.source == config::kEventExchange && binding.vhost != control.event_vhost) {
      log_of(LogArea::kDefinitions)
          .warn(
              "the binding from '{}' to '{}' in vhost '{}' is left out; set event_exchange to turn "
              "that exchange on",
              binding.source, binding.destination, binding.vhost);
      continue;
    }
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

void apply_configuration(Control& control, const config::Configuration& configuration) {
  const config::Definitions& definitions = configuration.definitions;

  if (control.policies.follow_settings(configuration.settings))
    control.sweep.add_all(ObjectKind::kQueue);
  const auto sweep_held_queues = [&control] {
    for (const auto& [vhost, name] : control.policies.suspended())
      control.sweep.add_queue(vhost, name);
    for (const auto& [queue, hold] : control.policies.holds())
      control.sweep.add_queue(hold.vhost, hold.name);
  };
  sweep_held_queues();
  control.policies.follow_file(configuration, control.store_time_shift);
  sweep_held_queues();
  // An exchange may lack a key queue that could not be stored, or that a start has yet to create.
  control.sweep.add_all(ObjectKind::kExchange);
  control.default_queue_type = configuration.settings.default_queue_type;
  for (const auto& [name, vhost] : control.vhosts.all())
    vhost->broker_queue_type = control.default_queue_type;
  for (const config::VhostDefinition& vhost : definitions.vhosts) {
    put_vhost(control, vhost, config::Origin::kConfiguration);
  }
  review_vhosts(control, definitions);
  change_exchange_arguments(control, definitions);
  apply_exchanges(control, definitions);
  apply_queues(control, definitions);
  // Policies come first, since one decides whether a router rejects a binding.
  apply_policies_to_sources(control, definitions);
  apply_bindings(control, definitions);
}

}  // namespace leveret::server
