#include "server/core/control/routes/bindings.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "config/model/refusals.h"
#include "exchange/content/subscription.h"
#include "exchange/types/delayed.h"
#include "server/core/control/definition_events.h"
#include "server/core/control/loading/non_durable.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/control/routes/rule_format.h"
#include "server/core/control/routes/rule_warnings.h"
#include "server/core/queues/publish/message_history.h"

namespace leveret::server {
namespace {

// What the source's type has against a new binding. REQUIRES: both ends exist.
ErrorResult refuse_binding(const Vhost& vhost, const exchange::ExchangeSpec& source,
                           const exchange::Binding& binding) {
  // An existing binding may have a rule that is ignored, and need not be valid.
  if (!binding.arguments.empty() && vhost.routes.contains(binding)) return std::nullopt;
  if (auto error = exchange::RouteBuilder::validate(routing_type(source), binding)) return error;
  if (auto error = check_conflict(vhost.routes, source, binding)) return error;
  // validate() has refused an exchange as the destination of this type.
  if (source.type == exchange::ExchangeType::kLocalRandom &&
      vhost.queues.at(binding.destination).from_arguments->type != config::QueueType::kClassic) {
    return config::precondition_error(
        "Queue type " + type_module(vhost.queues.at(binding.destination).from_arguments->type) +
        " not valid for this exchange type");
  }
  return std::nullopt;
}

// REQUIRES: both ends exist.
void bind_to(Control& control, Vhost& vhost, const ExchangeRecord& source,
             const BindingChange& change, const Reply<ErrorResult>& reply,
             const std::function<void()>& again) {
  if (auto error = refuse_binding(vhost, source.spec, change.binding)) {
    return reply(control.loop, std::move(error));
  }
  if (auto refusal = check_room_for_bindings(vhost, {&change.binding, 1}, {}, change.origin))
    return reply(control.loop, std::move(refusal));
  QueueRecord* leaving = vhost.find_queue(source.leaving_with);
  if (leaving != nullptr && leaving->deleting)
    return leaving->after_delete.push_back(control.turn.with_actor(again));
  const bool is_of_run_time = change.origin != config::Origin::kConfiguration;
  if (is_of_run_time && !change.binding.arguments.empty() && is_stored(vhost, change.binding)) {
    const std::uint32_t format = format_to_keep(control, source.spec, change.binding);
    if (!allow_rule_format(control, format))
      return wait_for_rule_format(control, format, again, reply);
  }
  Turn& turn = control.turn;
  const std::size_t changes_before = turn.change_count();
  bool by_management = change.by_management;
  if (is_of_run_time && source.spec.router.conflict == config::Conflict::kLatest) {
    if (const auto bound = vhost.routes.find(change.binding)) {
      by_management &= !is_of_client(control, vhost, *bound);
      remove_bindings(control, vhost, {*bound}, /*may_auto_delete=*/false);
    }
  }
  // The answer for a binding that is there does not depend on whether its origin can be stored.
  if (!add_binding(control, vhost, change.binding, change.origin, by_management)) {
    // A new mark must count as a pending change.
    control.origins.marks.finish_turn(turn);
    const auto answer = [reply](Loop& loop) { reply(loop, std::nullopt); };
    return turn.wait_for_pending(answer, [&control, change, answer, again](const auto&) {
      const Vhost* same = control.vhosts.find(change.vhost);
      same != nullptr && same->routes.contains(change.binding) ? answer(control.loop) : again();
    });
  }
  // The configuration's own warnings name the line of the file.
  if (is_of_run_time) {
    log_rule_warnings(vhost.name, source.spec, change.binding);
    log_bypassed_rule(vhost, source.spec, change.binding);
  }
  if (!source.spec.history) return turn.wait(changes_before, reply, again);
  // What comes from now on takes the binding; what came before is replayed before the answer.
  const auto replay_first = [reply, change, history = source.spec.history,
                             version = vhost.routes.next_version()](Loop& loop,
                                                                    const ErrorResult& error) {
    if (!error) replay(loop, change.vhost, change.binding, *history, version);
    reply(loop, error);
  };
  turn.wait(changes_before, replay_first, again);
}

// Notes who has declared a binding that exists by now. Returns true if the file has gained or lost
// it.
bool note_declaration(Control& control, Vhost& vhost, const exchange::Binding& binding, bool is_new,
                      config::Origin origin, bool by_management) {
  using enum BindingMark;
  BindingMarks& marks = control.origins.marks;
  const bool is_by_file = origin == config::Origin::kConfiguration;
  const bool was_of_file = vhost.file_bindings.contains(binding);
  if (!is_new && (by_management || (is_by_file && (was_of_file || !control.origins.may_take_over))))
    return false;
  // The usual case: nothing but clients has declared anything here.
  if (marks.is_empty() && !is_by_file && !by_management && !was_of_file) return false;
  const std::int64_t ordinal = vhost.routes.find(binding)->ordinal;
  const BindingMark before = is_new ? kNone : marks.of(vhost.name, ordinal);
  const bool is_of_file = is_by_file ? is_new || before == kManaged : by_management && was_of_file;
  BindingMark mark = kNone;
  if (!is_of_file && (is_by_file || was_of_file || before == kShared)) mark = kShared;
  if (!is_of_file && by_management) mark = kManaged;
  marks.set(control.turn, vhost.name, ordinal, mark, is_stored(vhost, binding));
  if (is_of_file == was_of_file) return false;
  if (was_of_file) return vhost.file_bindings.erase(binding) > 0;
  vhost.file_bindings.insert(binding);
  control.turn.record_undo(vhost, [binding](Vhost& same) { same.file_bindings.erase(binding); });
  return true;
}

}  // namespace

void change_binding(Control& control, const BindingChange& change,
                    const Reply<ErrorResult>& reply) {
  const exchange::Binding& binding = change.binding;
  const std::size_t changes_before = control.turn.change_count();
  const auto again = [&control, change, reply] { change_binding(control, change, reply); };
  // An end that is missing may be so only since a moment ago, so an unbind waits for that, too.
  const auto missing = [&](const protocol::AmqpError& error) {
    change.add ? reply(control.loop, error) : control.turn.wait(changes_before, reply, again);
  };
  Vhost* vhost = control.vhosts.find(change.vhost);
  const ExchangeRecord* source = vhost == nullptr ? nullptr : vhost->find_exchange(binding.source);
  if (source == nullptr) return missing(config::no_exchange_error(binding.source, change.vhost));
  if (change.refusal_if_topic && has_topics(source->spec.type)) {
    return reply(control.loop, change.refusal_if_topic);
  }
  if (!binding.to_exchange) {
    QueueRecord* queue = vhost->find_queue(binding.destination);
    if (queue != nullptr && queue->from_arguments->holds_discards)
      return reply(control.loop, discarded_queue_error(change.vhost));
    if (queue == nullptr || !is_routable(binding.destination, *queue)) {
      return missing(config::no_queue_error(binding.destination, change.vhost));
    }
    if (queue->deleting) return queue->after_delete.push_back(control.turn.with_actor(again));
    // Taking away a binding that is not there is no access.
    if (queue->exclusive && queue->owner != change.connection &&
        (change.add || vhost->routes.contains(binding))) {
      return reply(control.loop, config::locked_error(binding.destination, change.vhost));
    }
  } else if (!vhost->exchanges.contains(binding.destination)) {
    return missing(config::no_exchange_error(binding.destination, change.vhost));
  }
  if (change.add) return bind_to(control, *vhost, *source, change, reply, again);
  if (const std::optional<exchange::Binding> bound = vhost->routes.find(binding)) {
    remove_bindings(control, *vhost, {*bound}, /*may_auto_delete=*/true);
  }
  control.turn.wait(changes_before, reply, again);
}

ErrorResult check_room_for_bindings(const Vhost& vhost, std::span<const exchange::Binding> added,
                                    std::span<const exchange::Binding> removed,
                                    config::Origin origin) {
  const auto exists = [&vhost](const exchange::Binding& it) { return vhost.routes.contains(it); };
  const std::ptrdiff_t growth = std::ssize(added) - std::ranges::count_if(added, exists) -
                                std::ranges::count_if(removed, exists);
  if (growth <= 0) return std::nullopt;
  return vhost.check_room(Held::kBindings, static_cast<std::uint64_t>(growth),
                          "bind '" + added.front().destination + "'", origin);
}

bool add_binding(Control& control, Vhost& vhost, const exchange::Binding& binding,
                 config::Origin origin, bool by_management) {
  const bool is_new = vhost.routes.bind(binding);
  const bool has_new_owner =
      note_declaration(control, vhost, binding, is_new, origin, by_management);
  if ((is_new || has_new_owner) && is_stored(vhost, binding))
    control.turn.record(put_change(vhost, binding));
  if (!is_new) return false;
  if (!binding.arguments.empty() && is_stored(vhost, binding)) {
    const exchange::ExchangeSpec& source = vhost.exchanges.at(binding.source).spec;
    if (applies_extra_rule(routing_type(source), binding)) request_rule_format(control);
    request_rule_format(control, format_to_keep(control, source, binding));
  }
  note_exchange_used(control, vhost, binding.source);
  emit_binding_event(control.turn, LifecycleEvent::Kind::kBindingCreated, vhost, binding);
  control.turn.record_undo(vhost, [&control, binding](Vhost& same) {
    same.routes.unbind(binding);
    control.turn.changed(same);
  });
  control.turn.changed(vhost);
  return true;
}

bool is_of_client(const Control& control, const Vhost& vhost, const exchange::Binding& binding) {
  return !vhost.file_bindings.contains(binding) &&
         control.origins.marks.of(vhost.name, binding.ordinal) != BindingMark::kManaged;
}

void remove_bindings(Control& control, Vhost& vhost, const std::vector<exchange::Binding>& bindings,
                     bool may_auto_delete) {
  if (bindings.empty()) return;
  for (const exchange::Binding& binding : bindings) vhost.routes.unbind(binding);
  Removal removal;
  note_lost(control, vhost, bindings, &removal);
  if (may_auto_delete) take_unbound(control, vhost, &removal);
  control.turn.record_undo(vhost,
                           [&control, removal](Vhost& same) { restore(control, same, removal); });
  control.turn.changed(vhost);
}

}  // namespace leveret::server
