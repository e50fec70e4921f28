#include "server/frontends/mqtt/sessions/definitions.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "config/model/refusals.h"
#include "exchange/types/delayed.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/queue_host.h"
#include "server/frontends/mqtt/client_ids.h"
#include "server/frontends/mqtt/sessions/names.h"
#include "server/frontends/mqtt/sessions/qos0_rule.h"

namespace leveret::server::mqtt {
namespace {

// Tells the queue of a group from one that an application has given such a name.
constexpr std::string_view kGroupArgument = "x-mqtt-shared";

bool is_group_queue(std::string_view name, const QueueRecord& record) {
  return name.starts_with(kGroupPrefix) &&
         protocol::FieldTable(record.arguments).find(kGroupArgument).has_value();
}

// Empty: the queue does not expire. The connection deletes a session whose interval is 0. If the
// broker crashes first, the queue expires a second after the restart.
std::optional<std::int64_t> queue_expiry_ms(std::uint32_t expiry_s) {
  const std::int64_t expiry_ms = std::max<std::int64_t>(expiry_s, 1) * 1000;
  return expiry_ms > config::kExpiryMaxMs ? std::nullopt : std::optional(expiry_ms);
}

std::string with_expiry(const std::string& arguments, std::optional<std::int64_t> expiry_ms) {
  protocol::FieldTableBuilder builder;
  builder.copy_without(protocol::FieldTable(arguments), {"x-expires"});
  if (expiry_ms) builder.int64("x-expires", *expiry_ms);
  return builder.take();
}

QueueDeclaration durable_queue(const Vhost& vhost, const std::string& name, bool quorum) {
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = name;
  wanted.durable = true;
  if (quorum) {
    wanted.arguments = protocol::FieldTableBuilder().string("x-queue-type", "quorum").take();
  }
  return wanted;
}

void replace_expiry(Control& control, Vhost& vhost, const std::string& name,
                    std::optional<std::int64_t> expiry_ms) {
  QueueRecord* record = vhost.find_queue(name);
  if (record == nullptr || record->from_arguments->expires_ms == expiry_ms) return;
  control.turn.record_undo(
      vhost, [&control, name, before = record->from_arguments->expires_ms](Vhost& same) {
        replace_expiry(control, same, name, before);
      });
  record->arguments = with_expiry(record->arguments, expiry_ms);
  record->from_arguments.set(&config::QueueSettings::expires_ms, expiry_ms);
  config::EffectiveQueue effective =
      control.policies.in_force(vhost, name, *record->from_arguments);
  record->in_force = std::move(effective.settings);
  record->policy = std::move(effective.policy);
  control.turn.change_settings(record->id, *record->in_force);
  if (record->store_id != 0) control.turn.record(put_change(vhost, name, *record));
}

// `store_id`: 0 for a new ledger.
void put_ledger(Control& control, Vhost& vhost, const std::string& name, std::uint64_t store_id) {
  QueueRecord record;
  record.from_arguments.set(&config::QueueSettings::ignores_expiration, true);
  record.store_id = store_id;
  put_queue(control, vhost, durable_queue(vhost, name, /*quorum=*/false), std::move(record));
}

// True: the queue is being deleted, and again() runs when that is decided.
bool awaits_deletion(Vhost& vhost, const std::string& name, const std::function<void()>& again) {
  QueueRecord* record = vhost.find_queue(name);
  if (record == nullptr || !record->deleting) return false;
  record->after_delete.push_back(again);
  return true;
}

std::optional<QueueId> id_of_queue(Vhost& vhost, const std::string& name) {
  const QueueRecord* record = vhost.find_queue(name);
  return record == nullptr ? std::nullopt : std::optional(record->id);
}

void reply_when_stored(Control& control, Vhost& vhost, const std::string& client_id,
                       SessionQueues answer, const Reply<SessionQueues>& reply) {
  answer.queue = id_of_queue(vhost, session_queue_name(client_id));
  answer.ledger = id_of_queue(vhost, ledger_name(client_id));
  control.turn.wait_for_pending(
      [reply, answer](Loop& last) { reply(last, answer); },
      [&control, reply](const protocol::AmqpError& error) { reply(control.loop, {error}); });
}

ErrorResult check_source(Vhost& vhost, const exchange::Binding& binding) {
  const ExchangeRecord* source = vhost.find_exchange(binding.source);
  if (source == nullptr) return config::no_exchange_error(binding.source, vhost.name);
  return exchange::RouteBuilder::validate(routing_type(source->spec), binding);
}

ErrorResult ensure_group_queue(Control& control, Vhost& vhost, const std::string& name,
                               bool quorum) {
  if (const QueueRecord* record = vhost.find_queue(name)) {
    if (record->exclusive) return config::locked_error(name, vhost.name);
    return std::nullopt;
  }
  QueueDeclaration wanted = durable_queue(vhost, name, quorum);
  wanted.arguments += protocol::FieldTableBuilder().boolean(kGroupArgument, true).take();
  wanted.loop = control.homes.take_home();
  if (auto error = create_queue(control, vhost, wanted)) return error;
  // This deletes the queue again if a later step fails, and the group gets no member.
  session_rules().note_gone(control, vhost, name);
  return std::nullopt;
}

void ensure_group_exchange(Control& control, Vhost& vhost, const std::string& name) {
  if (vhost.exchanges.contains(name)) return;
  ExchangeDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = name;
  wanted.durable = wanted.auto_delete = wanted.internal = true;
  put_exchange(control, vhost, wanted, exchange::ExchangeType::kFanout, std::nullopt);
}

ErrorResult ensure_session_queue(Control& control, Vhost& vhost, const SessionChange& change) {
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = session_queue_name(change.client_id);
  wanted.connection = change.connection;
  wanted.exclusive = true;
  if (const QueueRecord* record = vhost.find_queue(wanted.name)) {
    const bool is_own = record->exclusive ? record->owner == change.connection : change.is_stored;
    return is_own ? ErrorResult() : config::locked_error(wanted.name, vhost.name);
  }
  if (change.is_stored) return config::no_queue_error(wanted.name, vhost.name);
  return create_queue(control, vhost, wanted);
}

ErrorResult check_room_for_change(const Vhost& vhost, const SessionChange& change) {
  std::vector<exchange::Binding> added = change.bind;
  std::set<std::string_view> new_exchanges;
  for (const exchange::Binding& group : change.groups) {
    added.push_back(group);
    if (!vhost.exchanges.contains(group.destination)) new_exchanges.insert(group.destination);
  }
  if (auto refusal = check_room_for_bindings(vhost, added, change.unbind)) return refusal;
  return vhost.check_room(Held::kExchanges, new_exchanges.size(), "add a shared subscription");
}

// Everything that can fail comes before the first binding.
ErrorResult prepare_change(Control& control, Vhost& vhost, const SessionChange& change) {
  if (vhost.leaving) return config::no_queue_error(change.client_id, vhost.name);
  for (const exchange::Binding& binding : change.bind) {
    if (binding.source.starts_with(kGroupPrefix) && !vhost.exchanges.contains(binding.source))
      continue;
    if (auto error = check_source(vhost, binding)) return error;
  }
  if (auto error = check_room_for_change(vhost, change)) return error;
  if (auto error = ensure_session_queue(control, vhost, change)) return error;
  for (const exchange::Binding& group : change.groups) {
    if (auto error = check_source(vhost, group)) return error;
    if (auto error = ensure_group_queue(control, vhost, group.destination, change.quorum))
      return error;
  }
  return std::nullopt;
}

void delete_if_orphaned(Control& control, const std::string& vhost_name, const std::string& name) {
  Vhost* vhost = control.vhosts.find(vhost_name);
  const QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(name);
  if (record == nullptr || record->deleting || control.loop.loops().stopping()) return;
  const std::optional<std::string_view> client_id = client_of_ledger(name);
  const bool is_needed = client_id
                             ? vhost->queues.contains(session_queue_name(*client_id))
                             : vhost->exchanges.contains(name) || !is_group_queue(name, *record);
  if (is_needed) return;
  // A restart or a forced close can end the last session, too.
  if (!client_id) {
    tell_queue(control.loop, record->id, [](QueueHost& host) {
      host.blame_broker("the shared subscription had no session left");
    });
  }
  delete_queues(control, *vhost, {name}, [](const ErrorResult&) {});
}

// The check waits until the present changes are stored, because a rollback would undo them.
void review_later(Control& control, const Vhost& vhost, const std::string& name) {
  control.turn.when_installed([vhost_name = vhost.name, name](Loop& last) {
    send_to_control(
        last, [vhost_name, name](Control& same) { delete_if_orphaned(same, vhost_name, name); });
  });
}

void report_session_deleted(Control& control, const std::string& vhost,
                            const std::string& client_id) {
  control.turn.when_installed([vhost, client_id](Loop& last) {
    last.send(loop_of_affinity(client_id, last.loops().count()),
              Task([vhost, client_id](Loop& home) {
                home.part<ClientIds>().review_delay({vhost, client_id});
              }));
  });
}

class SessionRules final : public ManagedQueues {
  QueueTraits traits_of(std::string_view queue) const override {
    const auto client_id = client_of_session(queue);
    return {is_subscriber_queue(queue), client_id.has_value(),
            client_id ? client_id : client_of_ledger(queue)};
  }

  Limits default_limits(const config::Settings& settings) const override {
    return {settings.mqtt.session_max_messages, settings.mqtt.session_max_bytes};
  }

  void prepare(Loop& loop, QueueHost& queue) const override {
    if (auto rule = make_qos0_rule(loop, queue.identity()))
      queue.core().limits().set_expendable_rule(std::move(rule));
  }

  bool load(Control& control, Vhost& vhost, const std::string& queue,
            std::uint64_t store_id) const override {
    if (!client_of_ledger(queue)) return false;
    put_ledger(control, vhost, queue, store_id);
    return true;
  }

  // Soon afterwards, deletes the ledger of a session or the queue of a shared subscription.
  void note_gone(Control& control, const Vhost& vhost, const std::string& name) const override {
    const std::optional<std::string_view> client_id = client_of_session(name);
    if (!client_id && !name.starts_with(kGroupPrefix)) return;
    if (client_id) report_session_deleted(control, vhost.name, std::string(*client_id));
    const std::string dependent = client_id ? ledger_name(*client_id) : name;
    if (vhost.queues.contains(dependent)) review_later(control, vhost, dependent);
  }

  // Deletes what a crash has left of sessions and shared subscriptions.
  void after_load(Control& control) const override {
    for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
      std::vector<std::string> empty_groups;
      for (const auto& [name, record] : vhost->queues) {
        if (const auto client_id = client_of_ledger(name)) {
          if (!vhost->queues.contains(session_queue_name(*client_id)))
            review_later(control, *vhost, name);
        } else if (is_group_queue(name, record) && vhost->routes.source_count(name) == 0) {
          empty_groups.push_back(name);
        }
      }
      // The last members of these groups were clean sessions, or left just before a crash.
      for (const std::string& name : empty_groups) {
        const Turn::Recording recording(control.turn, true);
        Removal removal;
        if (vhost->exchanges.contains(name)) take_exchange(control, *vhost, name, &removal);
        review_later(control, *vhost, name);
      }
    }
  }
};

}  // namespace

const ManagedQueues& session_rules() {
  static const SessionRules kRules;
  return kRules;
}

void open_session(Control& control, const SessionTerms& terms, const Reply<SessionQueues>& reply) {
  if (control.connections.find(terms.connection) == nullptr) return;
  const std::string name = session_queue_name(terms.client_id);
  const std::string ledger = ledger_name(terms.client_id);
  Vhost* vhost = control.vhosts.find(terms.vhost);
  if (vhost == nullptr) return reply(control.loop, {config::no_queue_error(name, terms.vhost)});
  const auto again = [&control, terms, reply] { open_session(control, terms, reply); };
  if (awaits_deletion(*vhost, name, again) || awaits_deletion(*vhost, ledger, again)) return;
  const QueueRecord* record = vhost->find_queue(name);
  if (record != nullptr && terms.refusal_if_present)
    return reply(control.loop, {terms.refusal_if_present});
  if (record != nullptr &&
      (record->exclusive || record->from_arguments->type == config::QueueType::kStream)) {
    return reply(control.loop, {config::locked_error(name, vhost->name)});
  }
  // A ledger that has outlived its session would drop the messages of the next one.
  if (record != nullptr ? terms.clean_start : vhost->queues.contains(ledger)) {
    return delete_queues(control, *vhost, {record != nullptr ? name : ledger},
                         [&control, again, reply](const ErrorResult& error) {
                           error ? reply(control.loop, {error}) : again();
                         });
  }
  SessionQueues answer;
  if (record != nullptr) {
    answer.resumed = true;
    answer.bindings = vhost->routes.bindings_to(name, /*to_exchange=*/false);
    replace_expiry(control, *vhost, name, queue_expiry_ms(terms.expiry_s));
  } else if (terms.expiry_s == 0) {
    return reply(control.loop, {});
  } else {
    QueueDeclaration wanted = durable_queue(*vhost, name, terms.quorum);
    wanted.arguments = with_expiry(wanted.arguments, queue_expiry_ms(terms.expiry_s));
    if (auto error = create_queue(control, *vhost, wanted)) return reply(control.loop, {error});
  }
  reply_when_stored(control, *vhost, terms.client_id, std::move(answer), reply);
}

void set_session_expiry(Control& control, const SessionTerms& terms, const Reply<Done>& reply) {
  const std::string name = session_queue_name(terms.client_id);
  Vhost* vhost = control.vhosts.find(terms.vhost);
  const QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(name);
  if (record == nullptr || record->deleting || record->exclusive) return reply(control.loop, {});
  if (terms.expiry_s == 0) {
    return delete_queues(control, *vhost, {name},
                         [&control, reply](const ErrorResult&) { reply(control.loop, {}); });
  }
  replace_expiry(control, *vhost, name, queue_expiry_ms(terms.expiry_s));
  control.turn.when_installed([reply](Loop& last) { reply(last, {}); });
}

void change_session(Control& control, const SessionChange& change,
                    const Reply<SessionQueues>& reply) {
  if (control.connections.find(change.connection) == nullptr) return;
  const std::string name = session_queue_name(change.client_id);
  Vhost* vhost = control.vhosts.find(change.vhost);
  if (vhost == nullptr) return reply(control.loop, {config::no_queue_error(name, change.vhost)});
  const auto again = [&control, change, reply] { change_session(control, change, reply); };
  if (awaits_deletion(*vhost, name, again)) return;
  for (const exchange::Binding& group : change.groups) {
    if (awaits_deletion(*vhost, group.destination, again)) return;
    const ExchangeRecord* members = vhost->find_exchange(group.destination);
    if (members != nullptr && awaits_deletion(*vhost, members->leaving_with, again)) return;
  }
  if (auto error = prepare_change(control, *vhost, change)) return reply(control.loop, {error});
  if (const std::string ledger = ledger_name(change.client_id);
      change.needs_ledger && !vhost->queues.contains(ledger)) {
    put_ledger(control, *vhost, ledger, 0);
  }
  for (const exchange::Binding& group : change.groups) {
    ensure_group_exchange(control, *vhost, group.destination);
    add_binding(control, *vhost, group, config::Origin::kClient);
  }
  for (const exchange::Binding& binding : change.bind) {
    if (vhost->exchanges.contains(binding.source))
      add_binding(control, *vhost, binding, config::Origin::kClient);
  }
  for (const exchange::Binding& binding : change.unbind) {
    if (const std::optional<exchange::Binding> bound = vhost->routes.find(binding))
      remove_bindings(control, *vhost, {*bound}, /*may_auto_delete=*/true);
  }
  reply_when_stored(control, *vhost, change.client_id, {}, reply);
}

}  // namespace leveret::server::mqtt
