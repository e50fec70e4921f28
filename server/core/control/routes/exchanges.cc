#include "server/core/control/routes/exchanges.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>

#include "config/model/exchange_rules.h"
#include "config/model/refusals.h"
#include "exchange/types/deduplication.h"
#include "exchange/types/delayed.h"
#include "server/core/control/definition_events.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/delay_queues.h"
#include "server/core/control/queues/key_queues.h"
#include "server/core/control/routes/routing_problems.h"
#include "server/core/control/routes/rule_format.h"
#include "server/core/queues/managed_queues.h"
#include "server/core/queues/publish/delayed_message.h"
#include "server/core/queues/publish/message_history.h"

namespace leveret::server {
namespace {

std::string exchange_text(const std::string& name, const std::string& vhost) {
  return "exchange '" + name + "' in vhost '" + vhost + "'";
}

protocol::AmqpError inequivalent(const char* key, const std::string& object,
                                 std::string_view received, std::string_view current) {
  return config::precondition_error("inequivalent arg '" + std::string(key) + "' for " + object +
                                    ": received '" + std::string(received) + "' but current is '" +
                                    std::string(current) + "'");
}

// A type as RabbitMQ prints it: an Erlang atom, which is quoted if a hyphen is in it.
std::string atom_text(std::string_view type) {
  const std::string name(type);
  return type.find('-') == std::string_view::npos ? name : "'" + name + "'";
}

// The record and the routes each have a copy.
std::int64_t exchange_extra_bytes_of(const exchange::ExchangeSpec& spec) {
  return 2 * (std::ssize(spec.name) + std::ssize(spec.arguments));
}

std::string_view flag_text(bool value) {
  return value ? "true" : "false";
}

// Whoever leaves an argument out is content with what the router has, be that from a policy.
std::optional<protocol::AmqpError> compare_router(const std::string& object,
                                                  const config::RouterSettings& current,
                                                  protocol::FieldTable received) {
  config::RouterSettings wanted = current;
  for (const auto& [key, value] : received) {
    if (config::set_router_key(key, value, &wanted) == nullptr && wanted == current) continue;
    return config::precondition_error("inequivalent arg '" + std::string(key) + "' for " + object +
                                      ": received '" + value.to_text() +
                                      "' but current is another value");
  }
  return std::nullopt;
}

ErrorResult compare_exchange(const std::string& vhost, const ExchangeRecord& record,
                             const ExchangeDeclaration& wanted) {
  const std::string object = exchange_text(wanted.name, vhost);
  const std::string_view type = exchange::exchange_type_name(record.spec.type);
  if (type != wanted.type) {
    return inequivalent("type", object, atom_text(wanted.type), atom_text(type));
  }
  if (record.durable != wanted.durable) {
    return inequivalent("durable", object, flag_text(wanted.durable), flag_text(record.durable));
  }
  if (record.auto_delete != wanted.auto_delete) {
    return inequivalent("auto_delete", object, flag_text(wanted.auto_delete),
                        flag_text(record.auto_delete));
  }
  if (record.spec.internal != wanted.internal) {
    return inequivalent("internal", object, flag_text(wanted.internal),
                        flag_text(record.spec.internal));
  }
  if (is_router(record.spec)) {
    if (auto error =
            compare_router(object, record.spec.router, protocol::FieldTable(wanted.arguments))) {
      return error;
    }
  }
  // The client would otherwise rely on keys that a restart forgets.
  if (record.spec.cache && !record.spec.cache->key_queue() &&
      config::asks_for_disk_cache(protocol::FieldTable(wanted.arguments))) {
    return inequivalent("x-cache-persistence", object, "disk", "memory");
  }
  return config::compare_exchange_arguments({vhost, wanted.name},
                                            protocol::FieldTable(record.spec.arguments),
                                            protocol::FieldTable(wanted.arguments));
}

// Whether the configuration file has or had arguments that fit the declaration.
bool fits_other_arguments(const Control& control, const Vhost& vhost, ExchangeRecord record,
                          const ExchangeDeclaration& wanted) {
  const auto [first, last] =
      control.origins.exchange_arguments.equal_range({vhost.name, wanted.name});
  const auto cache = record.spec.cache;
  return std::any_of(first, last, [&](const auto& it) {
    record.spec.arguments = it.second;
    record.spec.cache =
        config::asks_for_disk_cache(protocol::FieldTable(it.second)) ? nullptr : cache;
    control.policies.apply_to(vhost, &record);
    return !compare_exchange(vhost.name, record, wanted);
  });
}

}  // namespace

void declare_exchange(Control& control, const ExchangeDeclaration& wanted,
                      const Reply<ErrorResult>& reply) {
  Vhost* vhost = control.vhosts.find(wanted.vhost);
  if (vhost == nullptr)
    return reply(control.loop, config::no_exchange_error(wanted.name, wanted.vhost));
  const auto at = vhost->exchanges.find(wanted.name);
  const std::size_t changes_before = control.turn.change_count();
  const auto again = [&control, wanted, reply] { declare_exchange(control, wanted, reply); };
  if (at != vhost->exchanges.end()) {
    if (!wanted.passive) {
      auto error = compare_exchange(vhost->name, at->second, wanted);
      if (error && (wanted.origin == config::Origin::kConfiguration ||
                    !fits_other_arguments(control, *vhost, at->second, wanted)))
        return reply(control.loop, std::move(error));
    }
    // The exchange may have been created a moment ago, and not be stored yet.
    return control.turn.wait_for_pending(reply, again);
  }
  if (wanted.passive || vhost->leaving)
    return reply(control.loop, config::no_exchange_error(wanted.name, wanted.vhost));
  if (wanted.name.starts_with("amq.")) {
    return reply(control.loop, config::reserved_name_error("exchange", wanted.name));
  }
  const auto type = exchange::parse_exchange_type(wanted.type);
  if (!type) {
    return reply(control.loop, make_error(protocol::ReplyCode::kCommandInvalid,
                                          "unknown exchange type '" + wanted.type + "'"));
  }
  std::optional<std::string> alternate;
  if (auto error = config::parse_exchange_arguments(
          {vhost->name, wanted.name}, protocol::FieldTable(wanted.arguments), &alternate)) {
    return reply(control.loop, std::move(error));
  }
  if (wanted.refusal_if_new) return reply(control.loop, wanted.refusal_if_new);
  if (auto refusal = vhost->check_room(Held::kExchanges, 1,
                                       "declare exchange '" + wanted.name + "'", wanted.origin))
    return reply(control.loop, std::move(refusal));
  if (*type == exchange::ExchangeType::kDelayedMessage) {
    if (auto error = exchange::validate_delayed(protocol::FieldTable(wanted.arguments))) {
      return reply(control.loop, std::move(error));
    }
    if (waits_for_delay_queue(control, *vhost, wanted.name, again)) return;
  }
  if (auto error = config::check_type_arguments({vhost->name, wanted.name}, wanted.type,
                                                protocol::FieldTable(wanted.arguments))) {
    return reply(control.loop, std::move(error));
  }
  if (auto error = config::check_cache_durability(wanted.type, wanted.durable,
                                                  protocol::FieldTable(wanted.arguments))) {
    return reply(control.loop, std::move(error));
  }
  if (*type == exchange::ExchangeType::kRouter && wanted.durable &&
      wanted.origin != config::Origin::kConfiguration) {
    config::RouterSettings router;
    config::read_router_arguments(protocol::FieldTable(wanted.arguments), &router);
    if (router.conflict >= config::Conflict::kShare && !allow_rule_format(control))
      return wait_for_rule_format(control, queue::store::kRuleFormat, again, reply);
  }
  const auto after_old_keys = [&control, reply, again](const ErrorResult& error) {
    error ? reply(control.loop, error) : again();
  };
  if (waits_for_key_queue(control, *vhost, wanted.name, after_old_keys)) return;
  if (auto error = control.watcher->prepare(*vhost, wanted)) {
    return reply(control.loop, std::move(error));
  }
  put_exchange(control, *vhost, wanted, *type, alternate);
  control.turn.wait(changes_before, reply, again);
}

void put_exchange(Control& control, Vhost& vhost, const ExchangeDeclaration& wanted,
                  exchange::ExchangeType type, const std::optional<std::string>& alternate) {
  ExchangeRecord record;
  record.durable = wanted.durable;
  record.has_row = !wanted.durable && control.stores_non_durable;
  record.auto_delete = wanted.auto_delete;
  record.origin = wanted.origin;
  record.alternate_argument = alternate;
  record.spec.name = wanted.name;
  record.spec.type = type;
  record.spec.internal = wanted.internal;
  record.spec.arguments = wanted.arguments;
  if (is_router(record.spec)) {
    record.spec.counters = std::make_shared<exchange::RouterCounters>();
    control.router_totals.add(record.spec.counters);
  }
  if (exchange::routing_type(record.spec) == exchange::ExchangeType::kMessageDeduplication)
    record.spec.cache = exchange::make_deduplication_cache(protocol::FieldTable(wanted.arguments));
  bring_into_force(control, vhost, &record);
  log_policy("exchange", vhost, wanted.name, record.policy, /*fresh=*/true);
  log_ignored_alternate(vhost, record);
  if (is_stored(record) && record.spec.router.conflict >= config::Conflict::kShare)
    request_rule_format(control);
  if (exchange::routing_type(record.spec) == exchange::ExchangeType::kRecentHistory) {
    record.spec.history = std::make_shared<MessageHistory>(
        config::history_length(protocol::FieldTable(wanted.arguments)));
  }
  // While definitions are loaded, their queues come later.
  if (type == exchange::ExchangeType::kDelayedMessage && control.turn.is_recording()) {
    record.spec.delay_queue = put_delay_queue(control, vhost, record);
  }
  if (control.turn.is_recording()) review_key_queue(control, vhost, record);
  vhost.routes.put_exchange(record.spec);
  if (is_stored(record)) control.turn.record(put_change(vhost, record));
  emit_exchange_event(control.turn, LifecycleEvent::Kind::kExchangeCreated, vhost, record);
  control.turn.record_undo(vhost, [&control, spec = record.spec](Vhost& same) {
    same.routes.remove_exchange(spec.name);
    if (same.exchanges.erase(spec.name) > 0)
      same.exchange_extra_bytes -= exchange_extra_bytes_of(spec);
    control.watcher->note_changed(same, spec);
    control.turn.changed(same);
  });
  vhost.exchange_extra_bytes += exchange_extra_bytes_of(record.spec);
  vhost.exchanges[wanted.name] = std::move(record);
  control.turn.changed(vhost);
}

void replace_exchange_arguments(Control& control, Vhost& vhost, const std::string& name,
                                const std::string& arguments) {
  const auto replace = [&control, name](Vhost& same, const std::string& with) {
    ExchangeRecord* record = same.find_exchange(name);
    if (record == nullptr) return;
    same.exchange_extra_bytes -= exchange_extra_bytes_of(record->spec);
    record->spec.arguments = with;
    same.exchange_extra_bytes += exchange_extra_bytes_of(record->spec);
    config::parse_exchange_arguments({same.name, name}, protocol::FieldTable(with),
                                     &record->alternate_argument);
    apply_policies_to(control, same, name, *record);
  };
  const ExchangeRecord& record = vhost.exchanges.at(name);
  control.turn.record_undo(
      vhost, [replace, before = record.spec.arguments](Vhost& same) { replace(same, before); });
  replace(vhost, arguments);
  if (!is_stored(record)) return;
  if (record.spec.router.conflict >= config::Conflict::kShare) request_rule_format(control);
  control.turn.record(put_change(vhost, record));
}

void delete_exchange(Control& control, const std::string& vhost_name, const std::string& name,
                     bool if_unused, const Reply<ErrorResult>& reply) {
  Vhost* vhost = control.vhosts.find(vhost_name);
  if (name.starts_with("amq.")) {
    return reply(control.loop, make_error(protocol::ReplyCode::kAccessRefused,
                                          "deletion of system " + exchange_text(name, vhost_name) +
                                              " not allowed"));
  }
  if (vhost == nullptr) return reply(control.loop, std::nullopt);
  const std::size_t changes_before = control.turn.change_count();
  if (vhost->exchanges.contains(name)) {
    if (if_unused && vhost->routes.source_count(name) > 0) {
      return reply(control.loop,
                   config::precondition_error(exchange_text(name, vhost_name) + " in use"));
    }
    Removal removal;
    take_exchange(control, *vhost, name, &removal);
    take_unbound(control, *vhost, &removal);
    control.turn.record_undo(*vhost,
                             [&control, removal](Vhost& same) { restore(control, same, removal); });
  }
  // An exchange that is gone may be so only since a moment ago.
  control.turn.wait(changes_before, reply, [&control, vhost_name, name, if_unused, reply] {
    delete_exchange(control, vhost_name, name, if_unused, reply);
  });
}

void note_lost(Control& control, const Vhost& vhost, const std::vector<exchange::Binding>& lost,
               Removal* removal) {
  for (const exchange::Binding& binding : lost) {
    if (is_stored(vhost, binding)) {
      control.turn.record(config::removal(put_change(vhost, binding)));
    }
    control.origins.marks.set(control.turn, vhost.name, binding.ordinal, BindingMark::kNone,
                              is_stored(vhost, binding));
    emit_binding_event(control.turn, LifecycleEvent::Kind::kBindingDeleted, vhost, binding);
    removal->bindings.push_back(binding);
  }
}

void take_exchange(Control& control, Vhost& vhost, const std::string& name, Removal* removal) {
  note_lost(control, vhost, vhost.routes.remove_exchange(name), removal);
  const auto at = vhost.exchanges.find(name);
  if (is_stored(at->second)) control.turn.record(config::removal(put_change(vhost, at->second)));
  emit_exchange_event(control.turn, LifecycleEvent::Kind::kExchangeDeleted, vhost, at->second);
  control.watcher->note_changed(vhost, at->second.spec);
  vhost.exchange_extra_bytes -= exchange_extra_bytes_of(at->second.spec);
  removal->exchanges.push_back(std::move(at->second));
  vhost.exchanges.erase(at);
  drop_delay_queue(control, vhost, removal->exchanges.back());
  drop_key_queue(control, vhost, removal->exchanges.back());
  managed_queues->note_gone(control, vhost, removal->exchanges.back().spec.name);
  control.turn.changed(vhost);
}

void take_unbound(Control& control, Vhost& vhost, Removal* removal) {
  // The list grows while it is walked.
  for (std::size_t i = 0; i < removal->bindings.size(); ++i) {
    const std::string source = removal->bindings[i].source;
    const auto at = vhost.exchanges.find(source);
    if (at == vhost.exchanges.end() || !at->second.auto_delete ||
        vhost.routes.source_count(source) > 0) {
      continue;
    }
    take_exchange(control, vhost, source, removal);
  }
}

void restore(Control& control, Vhost& vhost, const Removal& removal) {
  for (ExchangeRecord exchange : removal.exchanges) {
    if (vhost.exchanges.contains(exchange.spec.name)) continue;
    bring_into_force(control, vhost, &exchange);
    exchange.leaving_with.clear();
    vhost.routes.put_exchange(exchange.spec);
    const auto delays = vhost.queues.find(delay_queue_name(exchange.spec.name));
    if (exchange.spec.delay_queue && delays != vhost.queues.end()) delays->second.leaving = false;
    if (is_stored(exchange)) control.turn.record(put_change(vhost, exchange));
    const std::string name = exchange.spec.name;
    vhost.exchange_extra_bytes += exchange_extra_bytes_of(exchange.spec);
    vhost.exchanges[name] = std::move(exchange);
  }
  for (const exchange::Binding& binding : removal.bindings) {
    const bool possible = vhost.exchanges.contains(binding.source) &&
                          (binding.to_exchange ? vhost.exchanges.contains(binding.destination)
                                               : vhost.queues.contains(binding.destination));
    if (!possible || !vhost.routes.bind(binding)) continue;
    if (is_stored(vhost, binding)) {
      control.turn.record(put_change(vhost, binding));
    }
  }
  control.turn.changed(vhost);
}

bool bring_into_force(Control& control, const Vhost& vhost, ExchangeRecord* exchange) {
  const bool differs = control.policies.apply_to(vhost, exchange);
  control.watcher->note_changed(vhost, exchange->spec);
  return differs;
}

}  // namespace leveret::server
