#include "server/core/control/queues/queues.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "config/model/refusals.h"
#include "server/core/control/definition_events.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/managed_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

protocol::AmqpError inequivalent_flag(const char* key, const std::string& name,
                                      const std::string& vhost, bool received, bool current) {
  const auto text = [](bool value) { return value ? "'true'" : "'false'"; };
  return config::precondition_error("inequivalent arg '" + std::string(key) + "' for queue '" +
                                    name + "' in vhost '" + vhost + "': received " +
                                    text(received) + " but current is " + text(current));
}

bool declares_stream(const std::string& arguments) {
  return protocol::FieldTable(arguments).get("x-queue-type").string() == "stream";
}

// Returns `arguments` with the type that they would get in this declaration.
std::string with_type_of(const Vhost& vhost, QueueDeclaration wanted, const QueueRecord* current,
                         const std::string& arguments) {
  wanted.arguments = arguments;
  return arguments_of(vhost, wanted, current);
}

// Returns the sets of arguments that the file has or had for the queue, if the client declares one.
// `current` is the queue that exists, or null.
const FileOrigins::QueueArguments* find_file_arguments(const Control& control, const Vhost& vhost,
                                                       const QueueDeclaration& wanted,
                                                       const QueueRecord* current) {
  const auto known = control.origins.queue_arguments.find({vhost.name, wanted.name});
  if (known == control.origins.queue_arguments.end() || wanted.origin != config::Origin::kClient)
    return nullptr;
  const auto completed = [&](const std::string& arguments) {
    return with_type_of(vhost, wanted, current, arguments);
  };
  const std::vector<config::QueueDefinition>& sets = known->second.sets;
  const std::string arguments = completed(wanted.arguments);
  // A stream and a queue treat acknowledged messages differently.
  if (declares_stream(arguments) !=
      declares_stream(current != nullptr ? current->arguments : completed(sets.back().arguments)))
    return nullptr;
  const bool fits = std::ranges::any_of(sets, [&](const config::QueueDefinition& it) {
    const std::string of_file = completed(it.arguments);
    return !config::compare_queue_arguments(
        {vhost.name, wanted.name}, protocol::FieldTable(of_file), protocol::FieldTable(arguments));
  });
  return fits ? &known->second : nullptr;
}

// If a client makes a deleted queue of the file again, an earlier set stands for the present one.
void use_file_arguments(const Control& control, const Vhost& vhost, QueueDeclaration* wanted) {
  const auto* known = find_file_arguments(control, vhost, *wanted, nullptr);
  if (known == nullptr || !known->is_in_file || wanted->exclusive) return;
  const config::QueueDefinition& of_file = known->sets.back();
  if (of_file.durable == wanted->durable && of_file.auto_delete == wanted->auto_delete)
    wanted->arguments = of_file.arguments;
}

ErrorResult compare_queue(const Control& control, const Vhost& vhost, const QueueRecord& record,
                          const QueueDeclaration& wanted) {
  if (wanted.passive && wanted.ignores_owner) return std::nullopt;
  const bool owner_matches = record.exclusive ? record.owner == wanted.connection : true;
  if (!owner_matches || (!wanted.passive && record.exclusive != wanted.exclusive)) {
    return config::locked_error(wanted.name, vhost.name);
  }
  if (wanted.passive) return std::nullopt;
  if (record.from_arguments->holds_discards) return discarded_queue_error(vhost.name);
  if (record.durable != wanted.durable) {
    return inequivalent_flag("durable", wanted.name, vhost.name, wanted.durable, record.durable);
  }
  if (record.auto_delete != wanted.auto_delete) {
    return inequivalent_flag("auto_delete", wanted.name, vhost.name, wanted.auto_delete,
                             record.auto_delete);
  }
  const std::string arguments = arguments_of(vhost, wanted, &record);
  const auto compare = [&](const std::string& known) {
    return config::compare_queue_arguments({vhost.name, wanted.name}, protocol::FieldTable(known),
                                           protocol::FieldTable(arguments), record.is_legacy);
  };
  ErrorResult error = compare(record.arguments);
  if (!error || wanted.origin != config::Origin::kClient) return error;
  if (find_file_arguments(control, vhost, wanted, &record) != nullptr) return std::nullopt;
  for (const std::string& previous : record.previous_arguments) {
    if (!compare(with_type_of(vhost, wanted, &record, previous))) return std::nullopt;
  }
  return error;
}

// Such a declaration has always succeeded, but its arguments do not take effect.
void log_legacy_difference(const Vhost& vhost, QueueRecord& record,
                           const QueueDeclaration& wanted) {
  if (!record.is_legacy || wanted.passive || record.logged_difference) return;
  const std::string arguments = arguments_of(vhost, wanted, &record);
  const auto difference = config::compare_queue_arguments({vhost.name, wanted.name},
                                                          protocol::FieldTable(record.arguments),
                                                          protocol::FieldTable(arguments));
  if (!difference) return;
  record.logged_difference = true;
  log_of(LogArea::kDefinitions)
      .warn(
          "a queue from an earlier release keeps its arguments; use a policy, or delete the "
          "queue and declare it again: {}",
          difference->text);
}

QueueDeclared successful_declaration(const QueueRecord& record, bool is_new) {
  return {std::nullopt,
          record.id,
          {.is_new = is_new,
           .durable = record.durable || record.declared_durable,
           .exclusive = record.exclusive,
           .auto_delete = record.auto_delete,
           .type = record.from_arguments->type,
           .arguments = record.arguments}};
}

std::uint16_t choose_home(Control& control, const QueueDeclaration& wanted) {
  Connections::Connection* client = control.connections.find(wanted.connection);
  if (wanted.exclusive || client == nullptr) return wanted.loop;
  const bool is_temporary = wanted.server_named || !wanted.durable;
  return control.homes.choose_home(client->declarer, wanted.loop, is_temporary);
}

// An affinity overrides the event loop that the declaration asks for.
std::uint16_t final_home(const Control& control, const QueueDeclaration& wanted) {
  const auto affinity = managed_queues->traits_of(wanted.name).affinity;
  return affinity ? loop_of_affinity(*affinity, control.loop.loops().count()) : wanted.loop;
}

void undo_create(Control& control, Vhost& vhost, const std::string& name) {
  QueueRecord* record = vhost.find_queue(name);
  if (record == nullptr) return;
  control.loop.send(record->id.loop, Task([id = record->id](Loop& home) {
                      if (QueueHost* host = queues_of(home).find(id))
                        host->prepare_delete(false, false);
                      queues_of(home).remove(id);
                    }));
  for (auto& again : record->after_delete) control.turn.after_roll_back(std::move(again));
  erase_queue(control, vhost, name);
}

}  // namespace

bool names_queue_type(const std::string& arguments) {
  return protocol::FieldTable(arguments).find("x-queue-type").has_value();
}

bool has_default_type(const QueueRecord& queue) {
  return !std::ranges::all_of(queue.previous_arguments, names_queue_type);
}

std::string arguments_of(const Vhost& vhost, const QueueDeclaration& wanted,
                         const QueueRecord* current) {
  std::string_view type = vhost.definition.default_queue_type;
  if (type.empty()) type = vhost.broker_queue_type;
  // Whoever names no type is content with that of a queue that is there.
  if (current != nullptr && (!type.empty() || has_default_type(*current))) {
    type = name_of(current->from_arguments->type);
  }
  std::string arguments = wanted.server_named
                              ? wanted.arguments
                              : config::with_default_type(wanted.arguments, type, wanted.durable,
                                                          wanted.exclusive, wanted.auto_delete);
  if (wanted.names_type && current == nullptr &&
      !protocol::FieldTable(arguments).find("x-queue-type"))
    arguments += protocol::FieldTableBuilder().string("x-queue-type", "classic").bytes();
  return arguments;
}

void declare_queue(Control& control, const QueueDeclaration& wanted,
                   const Reply<QueueDeclared>& reply) {
  Vhost* vhost = control.vhosts.find(wanted.vhost);
  if (vhost == nullptr) {
    return reply(control.loop, {config::no_queue_error(wanted.name, wanted.vhost), {}});
  }
  if (!wanted.passive) ++control.churn[NodeCount::kQueueDeclared];
  const auto at = vhost->queues.find(wanted.name);
  if (at != vhost->queues.end()) {
    QueueRecord& record = at->second;
    if (record.deleting) {
      record.after_delete.push_back(control.turn.with_actor(
          [&control, wanted, reply] { declare_queue(control, wanted, reply); }));
      return;
    }
    if (auto error = compare_queue(control, *vhost, record, wanted)) {
      return reply(control.loop, {std::move(error), {}});
    }
    log_legacy_difference(*vhost, record, wanted);
    // The queue may have been created a moment ago, and not yet be stored and known to every loop.
    control.turn.wait_for_pending(
        [reply, result = successful_declaration(record, /*is_new=*/false)](Loop& loop) {
          reply(loop, result);
        },
        [&control, wanted, reply](const protocol::AmqpError&) {
          declare_queue(control, wanted, reply);
        });
    return;
  }
  if (wanted.passive) {
    return reply(control.loop, {config::no_queue_error(wanted.name, wanted.vhost), {}});
  }
  if (wanted.refusal_if_new) return reply(control.loop, {wanted.refusal_if_new, {}});
  // A connection that is gone already must not leave an exclusive queue behind.
  if (wanted.exclusive && control.connections.find(wanted.connection) == nullptr) return;
  QueueDeclaration placed = wanted;
  placed.loop = choose_home(control, wanted);
  use_file_arguments(control, *vhost, &placed);
  placed.arguments = arguments_of(*vhost, placed, nullptr);
  if (auto error = create_queue(control, *vhost, placed))
    return reply(control.loop, {std::move(error), {}});
  QueueRecord& created = vhost->queues[wanted.name];
  control.turn.wait(
      [reply, result = successful_declaration(created, /*is_new=*/true)](Loop& loop) {
        reply(loop, result);
      },
      [&control, wanted, reply, stores = created.store_id != 0](const protocol::AmqpError& error) {
        stores ? reply(control.loop, {error, {}}) : declare_queue(control, wanted, reply);
      });
}

ErrorResult create_queue(Control& control, Vhost& vhost, const QueueDeclaration& wanted) {
  if (vhost.leaving) return config::no_queue_error(wanted.name, vhost.name);
  config::QueueSettings settings;
  if (auto error = config::parse_queue_arguments(
          {vhost.name, wanted.name}, protocol::FieldTable(wanted.arguments), wanted.durable,
          wanted.exclusive, wanted.auto_delete, &settings)) {
    return error;
  }
  QueueRecord record;
  record.from_arguments = std::move(settings);
  if (wanted.server_named && record.from_arguments->type != config::QueueType::kClassic) {
    return config::precondition_error("Cannot declare a server-named queue for type " +
                                      type_module(record.from_arguments->type));
  }
  if (auto refusal =
          vhost.check_room(Held::kQueues, 1, "declare queue '" + wanted.name + "'", wanted.origin))
    return refusal;
  if (control.stores_non_durable && !wanted.exclusive)
    record.store_id = control.turn.take_store_id();
  put_queue(control, vhost, wanted, std::move(record));
  ++control.churn[NodeCount::kQueueCreated];
  return std::nullopt;
}

void put_queue(Control& control, Vhost& vhost, const QueueDeclaration& wanted, QueueRecord record) {
  record.id = control.homes.take_queue_id(final_home(control, wanted));
  record.durable = wanted.durable;
  record.declared_durable = wanted.declared_durable;
  record.exclusive = wanted.exclusive;
  record.auto_delete = wanted.auto_delete;
  record.arguments = wanted.arguments;
  record.origin = wanted.origin;
  record.extra_bytes = static_cast<std::uint32_t>(3 * wanted.name.size() + wanted.arguments.size());
  vhost.queue_extra_bytes += record.extra_bytes;
  if (record.store_id == 0 && wanted.durable && !wanted.exclusive) {
    record.store_id = control.turn.take_store_id();
  }
  config::EffectiveQueue effective =
      control.policies.in_force(vhost, wanted.name, *record.from_arguments);
  record.in_force = std::move(effective.settings);
  record.policy = std::move(effective.policy);
  log_policy("queue", vhost, wanted.name, record.policy, /*fresh=*/true);
  QueueIdentity identity{record.id,          wanted.name, vhost.name,     wanted.durable,
                         wanted.auto_delete, {},          record.store_id};
  if (wanted.exclusive) {
    record.owner = identity.exclusive_owner = wanted.connection;
    control.connections.find(wanted.connection)->exclusive_queues.insert(wanted.name);
  }
  control.loop.send(record.id.loop, Task([identity, settings = record.in_force](Loop& home) {
                      queues_of(home).add(identity, *settings);
                    }));
  if (record.from_arguments->holds_discards) vhost.routes.set_discarded_queue(record.id);
  if (is_routable(wanted.name, record)) {
    vhost.routes.put_queue(wanted.name, record.id, queue::stores_every_message(*record.in_force));
    emit_queue_created(control.turn, vhost, wanted.name, record);
  }
  if (record.store_id != 0) control.turn.record(put_change(vhost, wanted.name, record));
  control.turn.record_undo(
      vhost, [&control, name = wanted.name](Vhost& same) { undo_create(control, same, name); });
  vhost.queues[wanted.name] = std::move(record);
  control.turn.changed(vhost);
}

std::vector<exchange::Binding> erase_queue(Control& control, Vhost& vhost,
                                           const std::string& name) {
  const QueueRecord& record = vhost.queues.at(name);
  if (auto* owner = control.connections.find(record.owner)) owner->exclusive_queues.erase(name);
  control.homes.release(record.id);
  vhost.queue_extra_bytes -= record.extra_bytes;
  ++control.churn[NodeCount::kQueueDeleted];
  const bool is_visible = is_routable(name, record);
  if (record.from_arguments->holds_discards) vhost.routes.set_discarded_queue(std::nullopt);
  const config::QueueType type = record.from_arguments->type;
  const bool had_row = record.store_id != 0;
  vhost.queues.erase(name);
  control.turn.changed(vhost);
  std::vector<exchange::Binding> bindings = vhost.routes.remove_queue(name);
  for (const exchange::Binding& it : bindings)
    control.origins.marks.set(control.turn, vhost.name, it.ordinal, BindingMark::kNone, had_row);
  if (is_visible) emit_queue_deleted(control.turn, vhost, name, type, bindings);
  if (managed_queues->traits_of(name).is_session) managed_queues->note_gone(control, vhost, name);
  return bindings;
}

}  // namespace leveret::server
