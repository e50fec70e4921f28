#include <algorithm>

#include "config/model/refusals.h"
#include "exchange/content/subscription.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/rule_warnings.h"
#include "server/core/routers/routers.h"
#include "server/runtime/process/log_area.h"

// Turns control messages into bindings, and removes the bindings that have expired.
namespace leveret::server {

void Routers::apply_requests(const RouterName& name, const QueueId& control_queue,
                             ControlRequests requests, const ControlAnswer& answer) {
  loop_.assert_home();
  const auto not_now = [this, answer] { answer(loop_, std::nullopt); };
  const ExchangeRecord* router = find(name);
  const auto reader = readers_.find(control_queue);
  if (router == nullptr || reader == readers_.end() || reader->second != name) return not_now();
  Vhost& vhost = *control_.vhosts.find(name.vhost);
  // A queue that is being deleted is already gone from the database, with its bindings. But the
  // deletion may still fail, so requests for such a queue must wait.
  const auto is_leaving = [&vhost](const std::string& queue) {
    const auto at = vhost.queues.find(queue);
    return at != vhost.queues.end() && at->second.deleting;
  };
  if (is_leaving(router->leaving_with) ||
      std::any_of(requests.begin(), requests.end(),
                  [&](const auto& one) { return is_leaving(one.message.queue); })) {
    return not_now();
  }
  // Copy the spec, because an auto-delete router is deleted with its last binding.
  const exchange::ExchangeSpec spec = router->spec;
  std::uint64_t refused = 0;
  for (ControlRequest& request : requests) {
    if (!request.refusal) request.refusal = apply_request(vhost, spec, request);
    if (request.refusal) ++refused;
  }
  schedule_tick(vhost.routes.next_expiry_ms());
  control_.turn.wait_here(
      [this, name, answer, requests, refused, counters = spec.counters] {
        counters->malformed += refused;
        for (const ControlRequest& request : requests) {
          if (request.refusal) remember_refusal(name, request);
        }
        answer(loop_, requests);
      },
      [not_now](const protocol::AmqpError&) { not_now(); });
}

std::optional<Refusal> Routers::apply_request(Vhost& vhost, const exchange::ExchangeSpec& router,
                                              const ControlRequest& request) {
  const exchange::SubscriptionChange change =
      plan_subscription(vhost.routes, router, request.message, loop_.wall_ms());
  if (change.conflict) return Refusal{"conflict", change.conflict->text};
  if (const ErrorResult full = check_room_for_bindings(vhost, change.bind, change.unbind))
    return Refusal{"access-refused", full->text};
  if (auto refusal = ensure_recipient(vhost, router, request)) return refusal;
  remove_bindings(control_, vhost, change.unbind, /*may_auto_delete=*/change.bind.empty());
  for (const exchange::Binding& binding : change.bind) {
    add_binding(control_, vhost, binding, config::Origin::kClient);
    routers_[{vhost.name, router.name}].subscribers[vhost.routes.find(binding)->ordinal] =
        request.user;
    log_rule_warnings(vhost.name, router, binding, change.unbind);
  }
  return std::nullopt;
}

std::optional<Refusal> Routers::ensure_recipient(Vhost& vhost, const exchange::ExchangeSpec& router,
                                                 const ControlRequest& request) {
  const std::string& name = request.message.queue;
  Refusal forbidden{"access-refused",
                    config::refused_error("queue", name, vhost.name, request.user).text};
  if (const auto at = vhost.queues.find(name); at != vhost.queues.end()) {
    const QueueRecord& queue = at->second;
    if (!is_routable(name, queue) || readers_.contains(queue.id)) return forbidden;
    if (!queue.exclusive) return std::nullopt;
    const auto* owner = control_.connections.find(queue.owner);
    if (owner != nullptr && owner->info.user == request.user) {
      return std::nullopt;
    }
    return Refusal{"access-refused", config::locked_error(name, vhost.name).text};
  }
  if (!router.router.declares_queues) {
    return Refusal{"no-queue", config::no_queue_error(name, vhost.name).text};
  }
  if (request.message.op == exchange::ControlMessage::Op::kUnsubscribe) return std::nullopt;
  if (!request.may_declare) return forbidden;
  if (const ErrorResult error = create_durable_queue(vhost, name)) {
    return Refusal{"no-queue", error->text};
  }
  return std::nullopt;
}

void Routers::expire_subscriptions(Vhost& vhost) {
  const std::vector<exchange::Binding> expired = vhost.routes.expired(loop_.wall_ms());
  for (const exchange::Binding& binding : expired) {
    log_of(LogArea::kDefinitions)
        .info("a subscription of queue '{}' to router '{}' in vhost '{}' was not renewed, and ends",
              binding.destination, binding.source, vhost.name);
  }
  remove_bindings(control_, vhost, expired, /*may_auto_delete=*/true);
}

}  // namespace leveret::server
