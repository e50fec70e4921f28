#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/refusals.h"
#include "server/queues/queue_host.h"
#include "server/vhosts/control.h"

// The control loop's work on queues.
namespace leveret::server {

using protocol::AmqpError;

namespace {

// So many queues that a client declares live on one loop, to which it moves, so that it needs no
// mail. Who declares more does that for others: the next ones live elsewhere.
constexpr std::uint64_t kQueuesTogether = 1024;

AmqpError inequivalent_flag(const char* key, const std::string& name, const std::string& vhost,
                            bool received, bool current) {
  const auto text = [](bool value) { return value ? "'true'" : "'false'"; };
  return config::precondition_error("inequivalent arg '" + std::string(key) + "' for queue '" +
                                    name + "' in vhost '" + vhost + "': received " +
                                    text(received) + " but current is " + text(current));
}

}  // namespace

Control::ErrorResult Control::compare_queue(const Vhost& vhost, const QueueRecord& record,
                                            const QueueDeclaration& wanted) const {
  const bool owner_matches = record.exclusive ? record.owner == wanted.connection : true;
  if (!owner_matches || (!wanted.passive && record.exclusive != wanted.exclusive)) {
    return config::locked_error(wanted.name, vhost.name);
  }
  if (wanted.passive) return std::nullopt;
  if (record.durable != wanted.durable) {
    return inequivalent_flag("durable", wanted.name, vhost.name, wanted.durable, record.durable);
  }
  if (record.auto_delete != wanted.auto_delete) {
    return inequivalent_flag("auto_delete", wanted.name, vhost.name, wanted.auto_delete,
                             record.auto_delete);
  }
  const std::string arguments = arguments_of(vhost, wanted, &record);
  return config::compare_queue_arguments({vhost.name, wanted.name},
                                         protocol::FieldTable(record.arguments),
                                         protocol::FieldTable(arguments));
}

std::string Control::arguments_of(const Vhost& vhost, const QueueDeclaration& wanted,
                                  const QueueRecord* current) {
  std::string_view type = vhost.definition.default_queue_type;
  // Whoever names no type is content with that of a queue that is there.
  if (current != nullptr && !type.empty()) {
    type = current->from_arguments.type == config::QueueType::kQuorum ? "quorum" : "classic";
  }
  if (wanted.server_named) return wanted.arguments;
  return config::with_default_type(wanted.arguments, type, wanted.durable, wanted.exclusive,
                                   wanted.auto_delete);
}

void Control::declare_queue(const QueueDeclaration& wanted, const Reply<QueueDeclared>& reply) {
  Vhost* vhost = find_vhost(wanted.vhost);
  if (vhost == nullptr) {
    return reply(loop_, {config::no_queue_error(wanted.name, wanted.vhost), {}});
  }
  const auto at = vhost->queues.find(wanted.name);
  if (at != vhost->queues.end()) {
    QueueRecord& record = at->second;
    if (record.deleting) {
      record.after_delete.push_back([this, wanted, reply] { declare_queue(wanted, reply); });
      return;
    }
    if (auto error = compare_queue(*vhost, record, wanted)) {
      return reply(loop_, {std::move(error), {}});
    }
    // Perhaps created a moment ago and not yet stored and known to every loop.
    wait(
        [reply, id = record.id](Loop& loop) {
          reply(loop, {std::nullopt, id});
        },
        [this, wanted, reply](const AmqpError&) { declare_queue(wanted, reply); });
    return;
  }
  if (wanted.passive) {
    return reply(loop_, {config::no_queue_error(wanted.name, wanted.vhost), {}});
  }
  if (wanted.refusal_if_new) return reply(loop_, {wanted.refusal_if_new, {}});
  // A connection that is gone already must not leave an exclusive queue behind.
  if (wanted.exclusive && !connections_.contains(wanted.connection)) return;
  QueueDeclaration placed = wanted;
  placed.loop = choose_home(wanted);
  placed.arguments = arguments_of(*vhost, wanted, nullptr);
  if (auto error = create_queue(*vhost, placed)) return reply(loop_, {std::move(error), {}});
  const QueueRecord& created = vhost->queues[wanted.name];
  wait(
      [reply, id = created.id](Loop& loop) {
        reply(loop, {std::nullopt, id});
      },
      [this, wanted, reply, stores = created.store_id != 0](const AmqpError& error) {
        stores ? reply(loop_, {error, {}}) : declare_queue(wanted, reply);
      });
}

Control::ErrorResult Control::create_queue(Vhost& vhost, const QueueDeclaration& wanted) {
  QueueRecord record;
  if (auto error = config::parse_queue_arguments(
          {vhost.name, wanted.name}, protocol::FieldTable(wanted.arguments), wanted.durable,
          wanted.exclusive, wanted.auto_delete, &record.from_arguments)) {
    return error;
  }
  if (wanted.server_named && record.from_arguments.type == config::QueueType::kQuorum) {
    return config::precondition_error(
        "Cannot declare a server-named queue for type rabbit_quorum_queue");
  }
  const std::int64_t queue_max = vhost.definition.limits.max_queues;
  if (queue_max >= 0 && queue_count(vhost) >= static_cast<std::uint64_t>(queue_max)) {
    return config::precondition_error("cannot declare queue '" + wanted.name +
                                      "': queue limit in vhost '" + vhost.name + "' (" +
                                      std::to_string(queue_max) + ") is reached");
  }
  put_queue(vhost, wanted, std::move(record));
  return std::nullopt;
}

void Control::put_queue(Vhost& vhost, const QueueDeclaration& wanted, QueueRecord record) {
  record.id = take_queue_id(wanted.loop);
  record.durable = wanted.durable;
  record.exclusive = wanted.exclusive;
  record.auto_delete = wanted.auto_delete;
  record.arguments = wanted.arguments;
  record.origin = wanted.origin;
  if (record.store_id == 0 && store_ != nullptr && wanted.durable && !wanted.exclusive) {
    record.store_id = store_->take_store_id();
  }
  config::EffectiveQueue effective = in_force(vhost, wanted.name, record.from_arguments);
  record.in_force = std::move(effective.settings);
  record.policy = std::move(effective.policy);
  log_policy("queue", vhost, wanted.name, record.policy, /*fresh=*/true);
  QueueIdentity identity{record.id,          wanted.name, vhost.name,     wanted.durable,
                         wanted.auto_delete, {},          record.store_id};
  if (wanted.exclusive) {
    record.owner = identity.exclusive_owner = wanted.connection;
    connections_[wanted.connection].exclusive_queues.insert(wanted.name);
  }
  loop_.send(record.id.loop, Task([identity, settings = record.in_force](Loop& home) {
               home.add_queue(identity.id, std::make_unique<QueueHost>(home, identity, settings));
             }));
  if (!record.from_arguments.delays) vhost.routes.put_queue(wanted.name, record.id);
  if (record.store_id != 0) this->record(put_change(vhost, wanted.name, record));
  record_undo(
      [this, vhost_name = vhost.name, name = wanted.name] { undo_create(vhost_name, name); });
  vhost.queues[wanted.name] = std::move(record);
  changed(vhost);
}

void Control::undo_create(const std::string& vhost_name, const std::string& name) {
  Vhost& vhost = *find_vhost(vhost_name);
  const auto at = vhost.queues.find(name);
  if (at == vhost.queues.end()) return;
  QueueRecord& record = at->second;
  loop_.send(record.id.loop, Task([id = record.id](Loop& home) {
               if (QueueHost* host = home.find_queue(id)) host->prepare_delete(false, false);
               home.remove_queue(id);
             }));
  if (record.exclusive) {
    const auto owner = connections_.find(record.owner);
    if (owner != connections_.end()) owner->second.exclusive_queues.erase(name);
  }
  slots_[record.id.loop].free.push_back(record.id.index);
  for (auto& again : record.after_delete) after_roll_back_.push_back(std::move(again));
  vhost.routes.remove_queue(name);
  vhost.queues.erase(at);
  changed(vhost);
}

std::uint16_t Control::take_home() {
  const std::uint16_t home = next_home_;
  next_home_ = static_cast<std::uint16_t>((home + 1) % broker_.loop_count());
  return home;
}

std::uint16_t Control::choose_home(const QueueDeclaration& wanted) {
  const auto at = connections_.find(wanted.connection);
  if (wanted.exclusive || at == connections_.end()) return wanted.loop;
  Connection& client = at->second;
  if (client.queues_created++ % kQueuesTogether > 0) return client.home_of_queues;
  // Not simply the client's loop: where publishers and consumers connect in turn, one loop has all
  // consumers, and the publishers would move there, too.
  const auto emptiest =
      std::min_element(slots_.begin(), slots_.end(),
                       [](const Slots& a, const Slots& b) { return a.used() < b.used(); });
  const bool here = slots_[wanted.loop].used() == emptiest->used();
  const auto home = here ? wanted.loop : static_cast<std::uint16_t>(emptiest - slots_.begin());
  client.home_of_queues = home;
  return home;
}

QueueId Control::take_queue_id(std::uint16_t loop) {
  Slots& slots = slots_[loop];
  QueueId id;
  id.loop = loop;
  if (slots.free.empty()) {
    id.index = slots.next++;
  } else {
    id.index = slots.free.back();
    slots.free.pop_back();
  }
  id.generation = ++slots.generations[id.index];
  return id;
}

}  // namespace leveret::server
