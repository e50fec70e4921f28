#include <spdlog/spdlog.h>
#include <utility>

#include "config/exchange_rules.h"
#include "config/refusals.h"
#include "exchange/content/subscription.h"
#include "exchange/delayed.h"
#include "server/queues/delayed_message.h"
#include "server/queues/message_history.h"
#include "server/routers/routers.h"
#include "server/vhosts/control.h"

// The control loop's work on exchanges and bindings.
namespace leveret::server {

using exchange::Binding;
using protocol::AmqpError;
using protocol::make_error;
using protocol::ReplyCode;

namespace {

std::string exchange_text(const std::string& name, const std::string& vhost) {
  return "exchange '" + name + "' in vhost '" + vhost + "'";
}

AmqpError inequivalent(const char* key, const std::string& object, std::string_view received,
                       std::string_view current) {
  return config::precondition_error("inequivalent arg '" + std::string(key) + "' for " + object +
                                    ": received '" + std::string(received) + "' but current is '" +
                                    std::string(current) + "'");
}

// A type as RabbitMQ prints it: an Erlang atom, which is quoted if a hyphen is in it.
std::string atom_text(std::string_view type) {
  const std::string name(type);
  return type.find('-') == std::string_view::npos ? name : "'" + name + "'";
}

std::string_view flag_text(bool value) {
  return value ? "true" : "false";
}

// Whoever leaves an argument out is content with what the router has, be that from a policy.
std::optional<AmqpError> compare_router(const std::string& object,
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

}  // namespace

Control::ErrorResult Control::compare_exchange(const std::string& vhost,
                                               const ExchangeRecord& record,
                                               const ExchangeDeclaration& wanted) const {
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
  return config::compare_exchange_arguments({vhost, wanted.name},
                                            protocol::FieldTable(record.spec.arguments),
                                            protocol::FieldTable(wanted.arguments));
}

void Control::declare_exchange(const ExchangeDeclaration& wanted, const Reply<ErrorResult>& reply) {
  Vhost* vhost = find_vhost(wanted.vhost);
  if (vhost == nullptr) return reply(loop_, config::no_exchange_error(wanted.name, wanted.vhost));
  const auto at = vhost->exchanges.find(wanted.name);
  const std::size_t changes_before = turn_.changes.size();
  const auto again = [this, wanted, reply] { declare_exchange(wanted, reply); };
  if (at != vhost->exchanges.end()) {
    if (!wanted.passive) {
      if (auto error = compare_exchange(vhost->name, at->second, wanted)) {
        return reply(loop_, std::move(error));
      }
    }
    // Perhaps created a moment ago and not stored yet.
    return wait(changes_before, reply, again);
  }
  if (wanted.passive) return reply(loop_, config::no_exchange_error(wanted.name, wanted.vhost));
  if (wanted.name.starts_with("amq.")) {
    return reply(loop_, config::reserved_name_error("exchange", wanted.name));
  }
  const auto type = exchange::parse_exchange_type(wanted.type);
  if (!type) {
    return reply(loop_, make_error(ReplyCode::kCommandInvalid,
                                   "unknown exchange type '" + wanted.type + "'"));
  }
  std::optional<std::string> alternate;
  if (auto error = config::parse_exchange_arguments(
          {vhost->name, wanted.name}, protocol::FieldTable(wanted.arguments), &alternate)) {
    return reply(loop_, std::move(error));
  }
  if (wanted.refusal_if_new) return reply(loop_, wanted.refusal_if_new);
  if (*type == exchange::ExchangeType::kDelayedMessage) {
    if (auto error = exchange::validate_delayed(protocol::FieldTable(wanted.arguments))) {
      return reply(loop_, std::move(error));
    }
    if (waits_for_delay_queue(*vhost, wanted.name, again)) return;
  }
  if (auto error = config::check_type_arguments({vhost->name, wanted.name}, wanted.type,
                                                protocol::FieldTable(wanted.arguments))) {
    return reply(loop_, std::move(error));
  }
  if (auto error = routers_->provide_control_queue(*vhost, wanted.name, wanted.router)) {
    return reply(loop_, std::move(error));
  }
  put_exchange(*vhost, wanted, *type, alternate);
  wait(changes_before, reply, again);
}

void Control::put_exchange(Vhost& vhost, const ExchangeDeclaration& wanted,
                           exchange::ExchangeType type,
                           const std::optional<std::string>& alternate) {
  ExchangeRecord record;
  record.durable = wanted.durable;
  record.auto_delete = wanted.auto_delete;
  record.origin = wanted.origin;
  record.alternate_argument = alternate;
  record.spec.name = wanted.name;
  record.spec.type = type;
  record.spec.internal = wanted.internal;
  record.spec.arguments = wanted.arguments;
  if (is_router(record.spec)) {
    record.spec.counters = std::make_shared<exchange::RouterCounters>();
  }
  bring_into_force(vhost, &record);
  log_policy("exchange", vhost, wanted.name, record.policy, /*fresh=*/true);
  if (exchange::routing_type(record.spec) == exchange::ExchangeType::kRecentHistory) {
    record.spec.history = std::make_shared<MessageHistory>(
        config::history_length(protocol::FieldTable(wanted.arguments)));
  }
  // While definitions are loaded, their queues come later.
  if (type == exchange::ExchangeType::kDelayedMessage && recording_) {
    record.spec.delay_queue = put_delay_queue(vhost, record);
  }
  vhost.routes.put_exchange(record.spec);
  if (is_stored(record)) this->record(put_change(vhost, record));
  record_undo([this, &vhost, spec = record.spec] {
    vhost.routes.remove_exchange(spec.name);
    vhost.exchanges.erase(spec.name);
    routers_->note_changed(vhost, spec);
    changed(vhost);
  });
  vhost.exchanges[wanted.name] = std::move(record);
  changed(vhost);
}

void Control::delete_exchange(const std::string& vhost_name, const std::string& name,
                              bool if_unused, const Reply<ErrorResult>& reply) {
  Vhost* vhost = find_vhost(vhost_name);
  if (name.starts_with("amq.")) {
    return reply(loop_, make_error(ReplyCode::kAccessRefused, "deletion of system " +
                                                                  exchange_text(name, vhost_name) +
                                                                  " not allowed"));
  }
  if (vhost == nullptr) return reply(loop_, std::nullopt);
  const std::size_t changes_before = turn_.changes.size();
  if (vhost->exchanges.contains(name)) {
    if (if_unused && vhost->routes.source_count(name) > 0) {
      return reply(loop_, config::precondition_error(exchange_text(name, vhost_name) + " in use"));
    }
    Removal removal;
    take_exchange(*vhost, name, &removal);
    take_unbound(*vhost, &removal);
    record_undo([this, vhost, removal] { restore(*vhost, removal); });
  }
  // One that is gone may be so only since a moment ago.
  wait(changes_before, reply, [this, vhost_name, name, if_unused, reply] {
    delete_exchange(vhost_name, name, if_unused, reply);
  });
}

void Control::note_lost(const Vhost& vhost, const std::vector<Binding>& lost, Removal* removal) {
  for (const Binding& binding : lost) {
    if (is_stored(vhost, binding)) {
      record(config::removal(put_change(vhost, binding)));
    }
    removal->bindings.push_back(binding);
  }
}

void Control::take_exchange(Vhost& vhost, const std::string& name, Removal* removal) {
  note_lost(vhost, vhost.routes.remove_exchange(name), removal);
  const auto at = vhost.exchanges.find(name);
  if (is_stored(at->second)) record(config::removal(put_change(vhost, at->second)));
  routers_->note_changed(vhost, at->second.spec);
  removal->exchanges.push_back(std::move(at->second));
  vhost.exchanges.erase(at);
  drop_delay_queue(vhost, removal->exchanges.back());
  changed(vhost);
}

void Control::take_unbound(Vhost& vhost, Removal* removal) {
  // Grows as it goes.
  for (std::size_t i = 0; i < removal->bindings.size(); ++i) {
    const std::string source = removal->bindings[i].source;
    const auto at = vhost.exchanges.find(source);
    if (at == vhost.exchanges.end() || !at->second.auto_delete ||
        vhost.routes.source_count(source) > 0) {
      continue;
    }
    take_exchange(vhost, source, removal);
  }
}

void Control::restore(Vhost& vhost, const Removal& removal) {
  for (ExchangeRecord exchange : removal.exchanges) {
    if (vhost.exchanges.contains(exchange.spec.name)) continue;
    bring_into_force(vhost, &exchange);
    exchange.leaving_with.clear();
    vhost.routes.put_exchange(exchange.spec);
    const auto delays = vhost.queues.find(delay_queue_name(exchange.spec.name));
    if (exchange.spec.delay_queue && delays != vhost.queues.end()) delays->second.leaving = false;
    if (is_stored(exchange)) record(put_change(vhost, exchange));
    const std::string name = exchange.spec.name;
    vhost.exchanges[name] = std::move(exchange);
  }
  for (const Binding& binding : removal.bindings) {
    const bool possible = vhost.exchanges.contains(binding.source) &&
                          (binding.to_exchange ? vhost.exchanges.contains(binding.destination)
                                               : vhost.queues.contains(binding.destination));
    if (!possible || !vhost.routes.bind(binding)) continue;
    if (is_stored(vhost, binding)) {
      record(put_change(vhost, binding));
    }
  }
  changed(vhost);
}

bool Control::add_binding(Vhost& vhost, const Binding& binding, config::Origin origin) {
  const bool is_new = vhost.routes.bind(binding);
  // What the file has made is the client's, too, from now on, and stays when the file changes.
  const bool adopted = origin == config::Origin::kClient && vhost.file_bindings.erase(binding) > 0;
  if (is_new && origin == config::Origin::kConfiguration) vhost.file_bindings.insert(binding);
  if ((is_new || adopted) && is_stored(vhost, binding)) record(put_change(vhost, binding));
  if (!is_new) return false;
  record_undo([this, &vhost, binding] {
    vhost.routes.unbind(binding);
    changed(vhost);
  });
  changed(vhost);
  return true;
}

void Control::remove_bindings(Vhost& vhost, const std::vector<Binding>& bindings,
                              bool may_auto_delete) {
  if (bindings.empty()) return;
  for (const Binding& binding : bindings) vhost.routes.unbind(binding);
  Removal removal;
  note_lost(vhost, bindings, &removal);
  if (may_auto_delete) take_unbound(vhost, &removal);
  record_undo([this, &vhost, removal] { restore(vhost, removal); });
  changed(vhost);
}

void Control::change_binding(const BindingChange& change, const Reply<ErrorResult>& reply) {
  const Binding& binding = change.binding;
  Vhost* vhost = find_vhost(change.vhost);
  const auto source =
      vhost == nullptr ? decltype(vhost->exchanges.end()){} : vhost->exchanges.find(binding.source);
  const bool has_source = vhost != nullptr && source != vhost->exchanges.end();
  const std::size_t changes_before = turn_.changes.size();
  const auto again = [this, change, reply] { change_binding(change, reply); };
  // What is gone or there already may be so only since a moment ago.
  const auto nothing_to_do = [&] { wait(changes_before, reply, again); };
  if (!has_source) {
    if (!change.add) return nothing_to_do();
    return reply(loop_, config::no_exchange_error(binding.source, change.vhost));
  }
  if (change.refusal_if_topic && has_topics(source->second.spec.type)) {
    return reply(loop_, change.refusal_if_topic);
  }
  if (binding.to_exchange) {
    if (!vhost->exchanges.contains(binding.destination)) {
      if (!change.add) return nothing_to_do();
      return reply(loop_, config::no_exchange_error(binding.destination, change.vhost));
    }
  } else {
    const auto queue = vhost->queues.find(binding.destination);
    if (queue == vhost->queues.end() || queue->second.from_arguments.delays) {
      if (!change.add) return nothing_to_do();
      return reply(loop_, config::no_queue_error(binding.destination, change.vhost));
    }
    if (queue->second.deleting) {
      queue->second.after_delete.push_back(again);
      return;
    }
    // Taking away a binding that is not there is no access.
    if (queue->second.exclusive && queue->second.owner != change.connection &&
        (change.add || vhost->routes.contains(binding))) {
      return reply(loop_, config::locked_error(binding.destination, change.vhost));
    }
  }
  if (change.add) {
    if (auto error = exchange::RouteBuilder::validate(exchange::routing_type(source->second.spec),
                                                      binding)) {
      return reply(loop_, std::move(error));
    }
    if (auto error = check_conflict(vhost->routes, source->second.spec, binding)) {
      return reply(loop_, std::move(error));
    }
    // Passed: a queue.
    if (source->second.spec.type == exchange::ExchangeType::kLocalRandom &&
        vhost->queues.at(binding.destination).from_arguments.type == config::QueueType::kQuorum) {
      return reply(loop_,
                   config::precondition_error("Queue type rabbit_quorum_queue not valid for this "
                                              "exchange type"));
    }
  }
  if (change.add) {
    const auto leaving = vhost->queues.find(source->second.leaving_with);
    if (leaving != vhost->queues.end() && leaving->second.deleting) {
      leaving->second.after_delete.push_back(again);
      return;
    }
    // The answer for one that is there does not depend on whether its origin can be stored.
    if (!add_binding(*vhost, binding, change.origin)) {
      return wait(turn_.changes.size(), reply, again);
    }
  } else if (const std::optional<Binding> bound = vhost->routes.find(binding)) {
    remove_bindings(*vhost, {*bound}, /*may_auto_delete=*/true);
  }
  if (!change.add || !source->second.spec.history) return wait(changes_before, reply, again);
  // What comes from now on takes the binding; what came before is handed over before the answer.
  const auto hand_over = [reply, change, history = source->second.spec.history,
                          version = vhost->routes.next_version()](Loop& loop,
                                                                  const ErrorResult& error) {
    if (!error) replay(loop, change.vhost, change.binding, *history, version);
    reply(loop, error);
  };
  wait(changes_before, hand_over, again);
}

}  // namespace leveret::server
