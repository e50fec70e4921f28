#include "server/core/control/loading/rows.h"

#include "config/metadata/non_durable_rows.h"
#include "exchange/types/delayed.h"
#include "server/core/control/queues/discarded_queues.h"

namespace leveret::server {

bool is_stored(const ExchangeRecord& exchange) {
  // Every vhost has those that begin with amq. from the start.
  return (exchange.durable || exchange.has_row) && !exchange.spec.name.starts_with("amq.");
}

bool has_non_durable_row(const Vhost& vhost, const exchange::Binding& binding) {
  const auto source = vhost.exchanges.find(binding.source);
  if (source == vhost.exchanges.end()) return false;
  const ExchangeRecord& from = source->second;
  if (!from.durable && !from.has_row) return false;
  if (binding.to_exchange) {
    const auto to = vhost.exchanges.find(binding.destination);
    return to != vhost.exchanges.end() && (from.has_row || to->second.has_row);
  }
  const auto to = vhost.queues.find(binding.destination);
  return to != vhost.queues.end() && to->second.store_id != 0 &&
         (from.has_row || !to->second.durable);
}

bool is_stored(const Vhost& vhost, const exchange::Binding& binding) {
  if (has_non_durable_row(vhost, binding)) return true;
  const auto source = vhost.exchanges.find(binding.source);
  if (source == vhost.exchanges.end() || !source->second.durable) return false;
  // The file makes it again at every start, and then it must be as old as it was.
  if (is_router(source->second.spec) && vhost.file_bindings.contains(binding)) return true;
  if (binding.to_exchange) {
    const auto destination = vhost.exchanges.find(binding.destination);
    return destination != vhost.exchanges.end() && destination->second.durable;
  }
  const auto destination = vhost.queues.find(binding.destination);
  return destination != vhost.queues.end() && destination->second.store_id != 0;
}

config::ExchangeDefinition to_definition(const Vhost& vhost, const ExchangeRecord& exchange) {
  config::ExchangeDefinition definition;
  definition.vhost = vhost.name;
  definition.name = exchange.spec.name;
  definition.type = exchange::exchange_type_name(exchange.spec.type);
  definition.auto_delete = exchange.auto_delete;
  definition.internal = exchange.spec.internal;
  definition.arguments = exchange.spec.arguments;
  definition.durable = exchange.durable;
  return definition;
}

config::Change put_change(const Vhost& vhost, const ExchangeRecord& exchange) {
  config::Change put = config::put_exchange(to_definition(vhost, exchange), exchange.origin);
  if (exchange.durable) return put;
  return config::as_non_durable(put, exchange.was_used);
}

config::QueueDefinition to_definition(const Vhost& vhost, const std::string& name,
                                      const QueueRecord& queue) {
  config::QueueDefinition definition;
  definition.vhost = vhost.name;
  definition.name = name;
  definition.auto_delete = queue.auto_delete;
  definition.arguments = queue.arguments;
  definition.durable = queue.durable;
  return definition;
}

config::Change put_change(const Vhost& vhost, const std::string& name, const QueueRecord& queue) {
  config::QueueDefinition definition = to_definition(vhost, name, queue);
  if (queue.from_arguments->holds_discards) definition.name = kStoredDiscardedQueue;
  config::Change put = config::put_queue(definition, queue.store_id, queue.origin,
                                         {.paused = queue.from_arguments->paused,
                                          .knows_redelivery_arguments = !queue.is_legacy,
                                          .previous_arguments = queue.previous_arguments});
  if (queue.durable) return put;
  return config::as_non_durable(put, queue.was_used);
}

config::Change put_change(const Vhost& vhost, const exchange::Binding& binding) {
  config::BindingDefinition definition;
  definition.vhost = vhost.name;
  definition.source = binding.source;
  definition.destination = binding.destination;
  definition.destination_kind =
      binding.to_exchange ? config::DestinationKind::kExchange : config::DestinationKind::kQueue;
  definition.routing_key = binding.routing_key;
  definition.arguments = binding.arguments;
  if (const auto bound = vhost.routes.find(binding)) {
    definition.ordinal = bound->ordinal;
    definition.expires_at_ms = bound->expires_at_ms;
    const auto source = vhost.exchanges.find(binding.source);
    if (source != vhost.exchanges.end() &&
        applies_extra_rule(routing_type(source->second.spec), *bound))
      definition.expires_at_ms = config::BindingDefinition::kAppliesRule;
  }
  const bool of_file = vhost.file_bindings.contains(binding);
  config::Change put = config::put_binding(
      definition, of_file ? config::Origin::kConfiguration : config::Origin::kClient);
  if (!has_non_durable_row(vhost, binding)) return put;
  return config::as_non_durable(put);
}

exchange::Binding to_binding(const config::BindingDefinition& definition) {
  exchange::Binding binding;
  binding.source = definition.source;
  binding.destination = definition.destination;
  binding.to_exchange = definition.destination_kind == config::DestinationKind::kExchange;
  binding.routing_key = definition.routing_key;
  binding.arguments = exchange::sort_arguments(definition.arguments);
  binding.ordinal = definition.ordinal;
  binding.expires_at_ms = std::max<std::int64_t>(definition.expires_at_ms, 0);
  return binding;
}

}  // namespace leveret::server
