#include "server/core/control/loading/load.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/exchange_rules.h"
#include "exchange/types/delayed.h"
#include "server/core/control/loading/file_origins.h"
#include "server/core/control/loading/non_durable.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/delay_queues.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/queues/key_queues.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/queues/waiting_queues.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/control/routes/rule_format.h"
#include "server/core/control/routes/rule_warnings.h"
#include "server/core/control/vhosts.h"
#include "server/core/durability/lost_and_found.h"
#include "server/core/queues/dead_letters/waiting_queues.h"
#include "server/core/queues/managed_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

Vhost& require_vhost(Control& control, const std::string& name) {
  if (Vhost* vhost = control.vhosts.find(name)) return *vhost;
  log_of(LogArea::kDefinitions)
      .error("vhost '{}' has stored objects but no stored definition; it is created again", name);
  config::VhostDefinition definition;
  definition.name = name;
  // The vhost gets the row that it lacks.
  const Turn::Recording recording(control.turn, true);
  put_vhost(control, definition, config::Origin::kClient);
  return *control.vhosts.find(name);
}

void load_exchanges(Control& control, const config::StoredDefinitions& stored,
                    std::size_t* failures) {
  for (const auto& [definition, origin] : stored.exchanges) {
    Vhost& vhost = require_vhost(control, definition.vhost);
    ExchangeDeclaration wanted;
    wanted.vhost = definition.vhost;
    wanted.name = definition.name;
    wanted.durable = definition.durable;
    wanted.auto_delete = definition.auto_delete;
    wanted.internal = definition.internal;
    wanted.arguments = definition.arguments;
    wanted.origin = origin;
    const auto type = exchange::parse_exchange_type(definition.type);
    std::optional<std::string> alternate;
    ErrorResult error;
    if (type) {
      error = config::parse_exchange_arguments({vhost.name, wanted.name},
                                               protocol::FieldTable(wanted.arguments), &alternate);
    }
    if (type == exchange::ExchangeType::kDelayedMessage && !error) {
      error = exchange::validate_delayed(protocol::FieldTable(wanted.arguments));
    }
    if (type && !error) {
      error = config::check_type_arguments({vhost.name, wanted.name}, definition.type,
                                           protocol::FieldTable(wanted.arguments));
    }
    if (type && !error) {
      put_exchange(control, vhost, wanted, *type, alternate);
      continue;
    }
    ++*failures;
    log_of(LogArea::kDefinitions)
        .error("stored exchange '{}' in vhost '{}' not restored: {}", definition.name,
               definition.vhost, error ? error->text : "unknown type " + definition.type);
  }
}

void load_queues(Control& control, const config::StoredDefinitions& stored) {
  const std::uint64_t first_giving_way = first_queue_giving_way(stored).value_or(UINT64_MAX);
  for (const config::StoredQueue& queue : stored.queues) {
    Vhost& vhost = require_vhost(control, queue.definition.vhost);
    if (is_waiting_queue(queue.definition.name)) continue;
    if (load_discarded_queue(control, vhost, queue)) continue;
    if (managed_queues->load(control, vhost, queue.definition.name, queue.store_id)) continue;
    if (load_delay_queue(control, vhost, queue) || load_key_queue(control, vhost, queue)) continue;
    QueueDeclaration wanted;
    wanted.vhost = queue.definition.vhost;
    wanted.name = queue.definition.name;
    wanted.loop = control.homes.take_home();
    wanted.durable = queue.definition.durable;
    wanted.auto_delete = queue.definition.auto_delete;
    wanted.arguments = queue.definition.arguments;
    wanted.origin = queue.origin;
    QueueRecord record;
    record.store_id = queue.store_id;
    record.previous_arguments = queue.flags.previous_arguments;
    record.is_legacy = !queue.flags.knows_redelivery_arguments;
    config::QueueSettings settings;
    const std::vector<std::string> left_out = config::restore_queue_arguments(
        {wanted.vhost, wanted.name}, protocol::FieldTable(wanted.arguments), &settings,
        record.is_legacy);
    settings.paused = queue.flags.paused;
    settings.has_strict_requeue_order =
        settings.type == config::QueueType::kQuorum && queue.store_id < first_giving_way;
    if (is_lost_queue(queue.definition)) settings.ignores_expiration = true;
    record.from_arguments = std::move(settings);
    for (const std::string& refusal : left_out) {
      log_of(LogArea::kDefinitions)
          .error("an argument of a stored queue has no effect any more: {}", refusal);
    }
    put_queue(control, vhost, wanted, std::move(record));
  }
}

void load_binding(Control& control, const config::BindingDefinition& definition,
                  config::Origin origin, bool drop_dangling, bool is_non_durable = false) {
  Vhost& vhost = require_vhost(control, definition.vhost);
  exchange::Binding binding = to_binding(definition);
  const auto source = vhost.exchanges.find(binding.source);
  const bool complete = source != vhost.exchanges.end() &&
                        has_non_durable_row(vhost, binding) == is_non_durable &&
                        (binding.to_exchange ? vhost.exchanges.contains(binding.destination)
                                             : vhost.queues.contains(binding.destination));
  if (complete && applies_extra_rule(routing_type(source->second.spec), binding)) {
    binding.ignores_rule = definition.expires_at_ms != config::BindingDefinition::kAppliesRule;
    if (!binding.ignores_rule) request_rule_format(control);
  }
  if (complete &&
      !exchange::RouteBuilder::validate(exchange::routing_type(source->second.spec), binding)) {
    vhost.routes.bind(binding);
    const bool is_of_file = origin == config::Origin::kConfiguration;
    if (is_of_file) vhost.file_bindings.insert(binding);
    if (!is_of_file || binding.ignores_rule)
      log_rule_warnings(vhost.name, source->second.spec, binding);
    return;
  }
  if (!complete && origin == config::Origin::kConfiguration && source != vhost.exchanges.end() &&
      is_router(source->second.spec)) {
    vhost.earlier_file_bindings.insert(binding);
    vhost.routes.reserve_ordinal(binding.ordinal);
    control.turn.record_always(config::removal(config::put_binding(definition, origin)));
    return;
  }
  const char* missing =
      binding.source == config::kEventExchange && vhost.name != control.event_vhost
          ? "event_exchange is off"
          : "one of the two is missing";
  log_of(LogArea::kDefinitions)
      .error("stored binding from '{}' to '{}' in vhost '{}' not restored: {}", binding.source,
             binding.destination, vhost.name, complete ? "its arguments are not valid" : missing);
  // A row that stayed would come to life when something of that name is declared.
  if (drop_dangling && !complete) {
    control.turn.record_always(config::removal(config::put_binding(definition, origin)));
  }
}

void load_non_durable_bindings(Control& control, const config::NonDurableRows& rows) {
  for (const auto& [definition, origin] : rows.bindings) {
    const Vhost* vhost = control.vhosts.find(definition.vhost);
    if (vhost != nullptr && has_non_durable_row(*vhost, to_binding(definition))) {
      load_binding(control, definition, origin, /*drop_dangling=*/false, /*is_non_durable=*/true);
    } else {
      control.turn.record_always(
          config::removal(config::as_non_durable(config::put_binding(definition, origin))));
    }
  }
}

}  // namespace

void load_definitions(Control& control, const config::StoredDefinitions& stored,
                      const config::NonDurableRows& non_durable,
                      config::MetadataDatabase& database) {
  const Turn::Recording recording(control.turn, false);
  std::size_t failures = 0;
  for (const auto& vhost : stored.vhosts) put_vhost(control, vhost.definition, vhost.origin);
  load_exchanges(control, stored, &failures);
  load_queues(control, stored);
  load_waiting_queues(control, stored);
  complete_delay_queues(control);
  std::size_t bindings = control.stores_non_durable ? non_durable.bindings.size() : 0;
  database.read_bindings([&](const config::Stored<config::BindingDefinition>& row) {
    load_binding(control, row.definition, row.origin, failures == 0);
    ++bindings;
  });
  load_non_durable_bindings(control, non_durable);
  schedule_auto_deletes(control, non_durable);
  load_origins(control, stored);
  managed_queues->after_load(control);
  if (stored.queues.empty() && stored.exchanges.empty() && bindings == 0) return;
  log_of(LogArea::kDefinitions)
      .info("definitions loaded: {} exchanges, {} queues, {} bindings in {} vhosts",
            stored.exchanges.size(), stored.queues.size(), bindings, control.vhosts.all().size());
}

}  // namespace leveret::server
