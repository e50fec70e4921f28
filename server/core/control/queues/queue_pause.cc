#include "server/core/control/queues/queue_pause.h"

#include <cstddef>
#include <string>

#include "config/model/refusals.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/discarded_queues.h"

namespace leveret::server {
namespace {

ErrorResult check_pause(const QueuePause& wanted, const QueueRecord& record) {
  if (record.exclusive) return config::locked_error(wanted.name, wanted.vhost);
  if (record.in_force->holds_discards) return discarded_queue_error(wanted.vhost);
  const auto refuse = [&wanted](const std::string& reason) {
    return config::precondition_error(
        std::string(wanted.paused ? "cannot pause" : "cannot resume") + " queue '" + wanted.name +
        "' in vhost '" + wanted.vhost + "': " + reason);
  };
  if (record.in_force->type == config::QueueType::kStream)
    return refuse("it is a stream, and only classic and quorum queues can be paused");
  if (record.in_force->delays)
    return refuse("it belongs to a delayed exchange; use the queues that are bound to it");
  const config::PolicyDefinition* policy = record.policy.pausing_policy();
  if (wanted.paused || policy == nullptr) return std::nullopt;
  return refuse("policy '" + policy->name + "' pauses it; change or delete that policy");
}

void send_pause_state(Control& control, const Vhost& vhost, const std::string& name,
                      QueueRecord& record) {
  record.in_force = control.policies.in_force(vhost, name, *record.from_arguments).settings;
  control.turn.change_settings(record.id, *record.in_force);
}

void undo_pause(Control& control, Vhost& vhost, const QueuePause& wanted) {
  if (QueueRecord* record = vhost.find_queue(wanted.name))
    record->from_arguments.set(&config::QueueSettings::paused, !wanted.paused);
  // A rollback still sends the settings of the refused iterations, so these must come after them.
  control.turn.after_roll_back([&control, wanted] {
    Vhost* same = control.vhosts.find(wanted.vhost);
    QueueRecord* record = same == nullptr ? nullptr : same->find_queue(wanted.name);
    if (record != nullptr) send_pause_state(control, *same, wanted.name, *record);
  });
}

void emit_pause_event(Turn& turn, const QueuePause& wanted) {
  if (!turn.wants_events()) return;
  using Kind = LifecycleEvent::Kind;
  turn.emit(
      {wanted.paused ? Kind::kQueuePaused : Kind::kQueueResumed, protocol::FieldTableBuilder()
                                                                     .string("vhost", wanted.vhost)
                                                                     .string("name", wanted.name)
                                                                     .take()});
}

}  // namespace

void pause_queue(Control& control, const QueuePause& wanted, const Reply<ErrorResult>& reply) {
  Vhost* vhost = control.vhosts.find(wanted.vhost);
  QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(wanted.name);
  if (record == nullptr || vhost->leaving)
    return reply(control.loop, config::no_queue_error(wanted.name, wanted.vhost));
  const auto again = [&control, wanted, reply] { pause_queue(control, wanted, reply); };
  // Storing the queue's row now would undo its deletion.
  if (record->deleting) return record->after_delete.push_back(again);
  if (ErrorResult error = check_pause(wanted, *record)) return reply(control.loop, error);
  const std::size_t changes_before = control.turn.change_count();
  if (record->from_arguments->paused != wanted.paused) {
    record->from_arguments.set(&config::QueueSettings::paused, wanted.paused);
    send_pause_state(control, *vhost, wanted.name, *record);
    if (record->store_id != 0) control.turn.record(put_change(*vhost, wanted.name, *record));
    control.turn.record_undo(
        *vhost, [&control, wanted](Vhost& same) { undo_pause(control, same, wanted); });
    emit_pause_event(control.turn, wanted);
  }
  control.turn.wait(changes_before, reply, again);
}

}  // namespace leveret::server
