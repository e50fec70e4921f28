#include "server/core/control/routes/binding_replacement.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/refusals.h"
#include "exchange/content/subscription.h"
#include "exchange/types/delayed.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/rule_warnings.h"

namespace leveret::server {
namespace replacement {
namespace {

ErrorResult check_destination(Vhost& vhost, const exchange::Binding& binding,
                              ConnectionId connection) {
  const std::string& name = binding.destination;
  if (binding.to_exchange) {
    if (vhost.exchanges.contains(name)) return std::nullopt;
    return config::no_exchange_error(name, vhost.name);
  }
  const QueueRecord* queue = vhost.find_queue(name);
  if (queue == nullptr || !is_routable(name, *queue))
    return config::no_queue_error(name, vhost.name);
  if (queue->exclusive && queue->owner != connection) return config::locked_error(name, vhost.name);
  return std::nullopt;
}

// Whether `wanted` has the rule of `old`, apart from its spelling.
bool keeps_rule(const Vhost& vhost, const exchange::Binding& old, exchange::Binding wanted) {
  wanted.destination = old.destination;
  wanted.to_exchange = old.to_exchange;
  const std::vector<exchange::Binding> same = vhost.routes.own_with_rule_of(wanted);
  return std::find(same.begin(), same.end(), old) != same.end();
}

ErrorResult check_change(Vhost& vhost, const exchange::ExchangeSpec& router,
                         const exchange::Binding& old, const BindingChange& change) {
  const exchange::Binding& wanted = change.binding;
  if (vhost.file_bindings.contains(old) || is_subscription(old)) {
    return config::precondition_error(
        "the rule belongs to the configuration file or to a subscriber, and cannot be edited");
  }
  if (auto error = check_destination(vhost, old, change.connection)) return error;
  if (auto error = check_destination(vhost, wanted, change.connection)) return error;
  if (auto error = exchange::RouteBuilder::validate(routing_type(router), wanted)) return error;
  if (wanted != old && vhost.routes.contains(wanted)) {
    return config::precondition_error("'" + wanted.destination +
                                      "' already has this rule; delete one of the two instead");
  }
  // A rule that moves to another destination does not conflict with itself.
  if (keeps_rule(vhost, old, wanted)) return std::nullopt;
  return check_conflict(vhost.routes, router, wanted);
}

}  // namespace
}  // namespace replacement

void replace_binding(Control& control, const exchange::Binding& old, const BindingChange& change,
                     const Reply<ErrorResult>& reply) {
  const auto again = [&control, old, change, reply] {
    replace_binding(control, old, change, reply);
  };
  Vhost* vhost = control.vhosts.find(change.vhost);
  const ExchangeRecord* router = vhost == nullptr ? nullptr : vhost->find_exchange(old.source);
  if (router == nullptr || !is_router(router->spec))
    return reply(control.loop, config::no_exchange_error(old.source, change.vhost));
  // The deletion of a queue may still fail, so the outcome is not known until it has ended.
  for (const std::string* name :
       {&router->leaving_with, &old.destination, &change.binding.destination}) {
    QueueRecord* queue = vhost->find_queue(*name);
    if (queue != nullptr && queue->deleting) return queue->after_delete.push_back(again);
  }
  const std::optional<exchange::Binding> bound = vhost->routes.find(old);
  if (!bound) {
    return reply(control.loop, protocol::make_error(protocol::ReplyCode::kNotFound,
                                                    "the rule has just been changed or deleted"));
  }
  if (auto error = replacement::check_change(*vhost, router->spec, *bound, change))
    return reply(control.loop, std::move(error));

  const std::size_t changes_before = control.turn.change_count();
  if (change.binding != old) {
    exchange::Binding wanted = change.binding;
    wanted.ordinal = bound->ordinal;
    remove_bindings(control, *vhost, {*bound}, /*may_auto_delete=*/false);
    add_binding(control, *vhost, wanted, config::Origin::kClient, /*by_management=*/true);
    log_rule_warnings(vhost->name, router->spec, wanted, {old});
  }
  control.turn.wait(changes_before, reply, again);
}

}  // namespace leveret::server
