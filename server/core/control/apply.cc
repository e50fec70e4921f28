#include "server/core/control/apply.h"

#include <cctype>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "config/model/exchange_types.h"
#include "server/core/control/bindings.h"
#include "server/core/control/exchanges.h"
#include "server/core/control/file_drift.h"
#include "server/core/control/key_queues.h"
#include "server/core/control/queues.h"
#include "server/core/control/rows.h"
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
                                 vhost.routes.binding_count() > 0;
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
    if (Vhost* vhost = control.vhosts.find(queue.vhost)) {
      if (QueueRecord* record = vhost->find_queue(queue.name))
        record->from_arguments = with_pending_protection(*vhost, *record, queue);
    }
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

void apply_policies_to(Control& control, Vhost& vhost, const std::string& name,
                       ExchangeRecord& record) {
  const config::EffectivePolicy before = record.policy;
  const bool differs = bring_into_force(control, vhost, &record);
  if (before != record.policy) log_policy("exchange", vhost, name, record.policy, /*fresh=*/false);
  review_key_queue(control, vhost, record);
  if (!differs) return;
  vhost.routes.put_exchange(record.spec);
  control.turn.changed(vhost);
}

void apply_policies_to(Control& control, Vhost& vhost, const std::string& name,
                       QueueRecord& record) {
  auto [settings, policy] = control.policies.in_force(vhost, name, record.from_arguments);
  if (policy != record.policy) log_policy("queue", vhost, name, policy, /*fresh=*/false);
  record.policy = std::move(policy);
  if (settings == record.in_force) return;
  record.in_force = settings;
  control.turn.change_settings(record.id, std::move(settings));
}

// Text that every name which matches the pattern begins with. Empty if that is not obvious.
std::string literal_prefix(std::string_view pattern) {
  if (!pattern.starts_with('^') || pattern.find('|') != pattern.npos) return "";
  constexpr std::string_view kPlain = "_-:/@=";
  const auto is_literal = [kPlain](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || kPlain.find(c) != kPlain.npos;
  };
  std::string prefix;
  for (pattern.remove_prefix(1); !pattern.empty(); pattern.remove_prefix(1)) {
    if (pattern.starts_with("\\.") || pattern.starts_with("\\-")) {
      pattern.remove_prefix(1);
    } else if (!is_literal(pattern.front())) {
      break;
    }
    prefix += pattern.front();
  }
  // What follows may be a quantifier that makes the last character optional.
  const bool is_required = pattern.empty() || pattern.find_first_of("$.[") == 0;
  if (!is_required && !prefix.empty()) prefix.pop_back();
  return prefix;
}

}  // namespace

config::QueueSettings with_pending_protection(const Vhost& vhost, const QueueRecord& record,
                                              const config::QueueDefinition& queue) {
  config::QueueSettings result = record.from_arguments;
  const config::QueueSettings file = settings_from_file(vhost, record, queue);
  if (record.exclusive || file.type != result.type) return result;
  // `result` may still have the protection of an earlier file.
  config::QueueSettings own;
  config::restore_queue_arguments({queue.vhost, queue.name}, protocol::FieldTable(record.arguments),
                                  &own, record.is_legacy);
  const auto& overflow =
      own.overflow == config::Overflow::kDropHead && file.overflow != own.overflow ? file : own;
  result.overflow = overflow.overflow;
  result.overflow_declared = overflow.overflow_declared;
  const auto& dead = !own.dead_letter_exchange && file.dead_letter_exchange ? file : own;
  result.dead_letter_exchange = dead.dead_letter_exchange;
  result.dead_letter_routing_key = dead.dead_letter_routing_key;
  result.dead_letter_strategy = dead.dead_letter_strategy;
  return result;
}

void apply_policies(Control& control) {
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    for (auto& [name, record] : vhost->exchanges) apply_policies_to(control, *vhost, name, record);
    for (auto& [name, record] : vhost->queues) apply_policies_to(control, *vhost, name, record);
  }
}

void apply_policies_matching(Control& control, const config::PolicyDefinition& policy) {
  Vhost* vhost = control.vhosts.find(policy.vhost);
  if (vhost == nullptr) return;
  std::string error;
  const auto pattern =
      config::Pattern::compile(policy.pattern.empty() ? ".*" : policy.pattern, &error);
  if (!pattern) return;
  const std::string prefix = literal_prefix(policy.pattern);
  const auto apply = [&](auto& records) {
    for (auto at = records.lower_bound(prefix);
         at != records.end() && at->first.starts_with(prefix); ++at) {
      if (pattern->matches(at->first)) apply_policies_to(control, *vhost, at->first, at->second);
    }
  };
  if (policy.apply_to == config::ApplyTo::kAll || policy.apply_to == config::ApplyTo::kExchanges)
    apply(vhost->exchanges);
  if (policy.apply_to != config::ApplyTo::kExchanges) apply(vhost->queues);
}

void apply_configuration(Control& control, const config::Configuration& configuration) {
  const config::Definitions& definitions = configuration.definitions;

  control.policies = Policies(configuration);
  control.default_queue_type = configuration.settings.default_queue_type;
  for (const auto& [name, vhost] : control.vhosts.all())
    vhost->broker_queue_type = control.default_queue_type;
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
