#include <spdlog/spdlog.h>
#include <utility>

#include "config/exchange_rules.h"
#include "exchange/delayed.h"
#include "server/vhosts/control.h"

// Bringing back what is stored, at start.
namespace leveret::server {

void Control::load(const config::StoredDefinitions& stored, config::MetadataDatabase& store) {
  store_ = &store;
  recording_ = false;
  std::size_t failures = 0;
  for (const auto& vhost : stored.vhosts) put_vhost(vhost.definition, vhost.origin);
  load_exchanges(stored, &failures);
  load_queues(stored);
  complete_delay_queues();
  load_bindings(stored, failures == 0);
  load_origins(stored);
  recording_ = true;
  if (stored.queues.empty() && stored.exchanges.empty() && stored.bindings.empty()) return;
  spdlog::info("definitions loaded: {} exchanges, {} queues, {} bindings in {} vhosts",
               stored.exchanges.size(), stored.queues.size(), stored.bindings.size(),
               vhosts_.size());
}

Control::Vhost& Control::require_vhost(const std::string& name) {
  if (Vhost* vhost = find_vhost(name)) return *vhost;
  spdlog::error("vhost '{}' is not stored, but what it holds is; it is created anew", name);
  config::VhostDefinition definition;
  definition.name = name;
  // Now it is to be stored, too.
  const bool was_recording = std::exchange(recording_, true);
  put_vhost(definition, config::Origin::kClient);
  recording_ = was_recording;
  return *find_vhost(name);
}

void Control::load_exchanges(const config::StoredDefinitions& stored, std::size_t* failures) {
  for (const auto& [definition, origin] : stored.exchanges) {
    Vhost& vhost = require_vhost(definition.vhost);
    ExchangeDeclaration wanted;
    wanted.vhost = definition.vhost;
    wanted.name = definition.name;
    wanted.durable = true;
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
      put_exchange(vhost, wanted, *type, alternate);
      continue;
    }
    ++*failures;
    spdlog::error("stored exchange '{}' in vhost '{}' not restored: {}", definition.name,
                  definition.vhost, error ? error->text : "unknown type " + definition.type);
  }
}

void Control::load_queues(const config::StoredDefinitions& stored) {
  for (const config::StoredQueue& queue : stored.queues) {
    if (load_delay_queue(queue)) continue;
    QueueDeclaration wanted;
    wanted.vhost = queue.definition.vhost;
    wanted.name = queue.definition.name;
    wanted.loop = take_home();
    wanted.durable = true;
    wanted.auto_delete = queue.definition.auto_delete;
    wanted.arguments = queue.definition.arguments;
    wanted.origin = queue.origin;
    QueueRecord record;
    record.store_id = queue.store_id;
    const std::vector<std::string> left_out = config::restore_queue_arguments(
        {wanted.vhost, wanted.name}, protocol::FieldTable(wanted.arguments),
        &record.from_arguments);
    for (const std::string& refusal : left_out) {
      spdlog::error("an argument of a stored queue has no effect any more: {}", refusal);
    }
    put_queue(require_vhost(wanted.vhost), wanted, std::move(record));
  }
}

exchange::Binding Control::to_binding(const config::BindingDefinition& definition) {
  exchange::Binding binding;
  binding.source = definition.source;
  binding.destination = definition.destination;
  binding.to_exchange = definition.destination_kind == config::DestinationKind::kExchange;
  binding.routing_key = definition.routing_key;
  binding.arguments = exchange::sort_arguments(definition.arguments);
  binding.ordinal = definition.ordinal;
  binding.expires_at_ms = definition.expires_at_ms;
  return binding;
}

void Control::load_bindings(const config::StoredDefinitions& stored, bool drop_dangling) {
  for (const auto& [definition, origin] : stored.bindings) {
    Vhost& vhost = require_vhost(definition.vhost);
    const exchange::Binding binding = to_binding(definition);
    const auto source = vhost.exchanges.find(binding.source);
    const bool complete = source != vhost.exchanges.end() &&
                          (binding.to_exchange ? vhost.exchanges.contains(binding.destination)
                                               : vhost.queues.contains(binding.destination));
    if (complete &&
        !exchange::RouteBuilder::validate(exchange::routing_type(source->second.spec), binding)) {
      vhost.routes.bind(binding);
      if (origin == config::Origin::kConfiguration) vhost.file_bindings.insert(binding);
      continue;
    }
    if (!complete && origin == config::Origin::kConfiguration && source != vhost.exchanges.end() &&
        is_router(source->second.spec)) {
      vhost.earlier_file_bindings.insert(binding);
      vhost.routes.reserve_ordinal(binding.ordinal);
      turn_.changes.push_back(config::removal(config::put_binding(definition, origin)));
      continue;
    }
    spdlog::error("stored binding from '{}' to '{}' in vhost '{}' not restored: {}", binding.source,
                  binding.destination, vhost.name,
                  complete ? "its arguments are not valid" : "one of the two is missing");
    // Else it would come to life when something of that name is declared.
    if (drop_dangling && !complete) {
      turn_.changes.push_back(config::removal(config::put_binding(definition, origin)));
    }
  }
}

}  // namespace leveret::server
