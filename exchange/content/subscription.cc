#include "exchange/content/subscription.h"

#include <algorithm>
#include <utility>

#include "config/model/router_binding.h"

namespace leveret::exchange {
namespace {

using Op = ControlMessage::Op;

Binding binding_for(const ExchangeSpec& router, const ControlMessage& message,
                    std::string_view rule, std::int64_t wall_ms) {
  protocol::FieldTableBuilder arguments;  // sorted by name
  if (message.priority != 0) arguments.int32(config::kRulePriorityArgument, message.priority);
  arguments.string(config::kRuleArgument, rule);
  return {.source = router.name,
          .destination = message.queue,
          .arguments = arguments.take(),
          .expires_at_ms = message.ttl_ms == 0 ? kEndlessSubscription : wall_ms + message.ttl_ms};
}

}  // namespace

std::optional<protocol::AmqpError> check_conflict(const RouteBuilder& routes,
                                                  const ExchangeSpec& router,
                                                  const Binding& binding) {
  if (router.router.conflict != config::Conflict::kReject) return std::nullopt;
  const std::optional<Binding> holder = routes.any_with_rule_of(binding);
  if (!holder || !routes.own_with_rule_of(binding).empty()) return std::nullopt;
  return protocol::make_error(protocol::ReplyCode::kPreconditionFailed,
                              "x-conflict is reject, and " +
                                  std::string(holder->to_exchange ? "exchange '" : "queue '") +
                                  holder->destination + "' has that rule already");
}

SubscriptionChange plan_subscription(const RouteBuilder& routes, const ExchangeSpec& router,
                                     const ControlMessage& message, std::int64_t wall_ms) {
  SubscriptionChange change;
  const bool all_go = message.op == Op::kReplace || message.rules.empty();
  if (all_go) {
    change.unbind = routes.bindings_to(message.queue, /*to_exchange=*/false);
    std::erase_if(change.unbind, [&](const Binding& binding) {
      return binding.source != router.name ||
             !protocol::FieldTable(binding.arguments).find(config::kRuleArgument);
    });
  }
  for (const std::string& rule : message.rules) {
    Binding wanted = binding_for(router, message, rule, wall_ms);
    for (Binding& before : routes.own_with_rule_of(wanted)) {
      if (wanted.ordinal == 0 || before.ordinal < wanted.ordinal) wanted.ordinal = before.ordinal;
      if (!all_go) change.unbind.push_back(std::move(before));
    }
    if (message.op == Op::kUnsubscribe) continue;
    if (router.router.conflict == config::Conflict::kLatest) wanted.ordinal = 0;
    if (auto conflict = check_conflict(routes, router, wanted))
      return {{}, {}, std::move(conflict)};
    change.bind.push_back(std::move(wanted));
  }
  return change;
}

}  // namespace leveret::exchange
