#include "server/core/control/routes/rule_format.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "exchange/types/delayed.h"
#include "server/core/control/routes/topic_subscriptions.h"

namespace leveret::server {

namespace {

bool has_newer_syntax(const config::rule::Expression& part) {
  using enum config::rule::Operator;
  constexpr std::array kNewer{kAbsolute,   kToTimestamp, kSubstring, kUnpack,
                              kAddressKey, kRegex,       kExists,    kIsDistinct};
  return part.variable != 0 || std::ranges::count(kNewer, part.op) > 0 ||
         std::ranges::any_of(part.operands, has_newer_syntax);
}

}  // namespace

bool allow_rule_format(Control& control) {
  RuleFormat& format = control.rule_format;
  if (!format.is_raised && control.turn.started()) format.is_raised = format.raise();
  return format.is_raised;
}

void request_rule_format(Control& control) {
  constexpr MonotonicMs kRetryMs = 500;
  if (allow_rule_format(control) || std::exchange(control.rule_format.is_requested, true)) return;
  control.loop.post([&control](Loop& loop) {
    loop.call_at(loop.now() + kRetryMs, [&control](Loop&) {
      control.rule_format.is_requested = false;
      if (control.loop.loops().stopping()) return;
      request_rule_format(control);
      if (control.rule_format.is_raised) convert_subscription_routers(control);
    });
  });
}

void wait_for_rule_format(Control& control, const std::function<void()>& again,
                          const Reply<ErrorResult>& reply, MonotonicMs left_ms) {
  constexpr MonotonicMs kStepMs = 200;
  if (allow_rule_format(control)) return again();
  if (left_ms <= 0) {
    return reply(control.loop,
                 config::precondition_error(
                     "cannot store this x-rule or x-conflict until every cluster node and warm "
                     "standby has connected with a release that reads it"));
  }
  const auto next = control.turn.with_actor(
      [=, &control] { wait_for_rule_format(control, again, reply, left_ms - kStepMs); });
  control.loop.call_at(control.loop.now() + kStepMs, [next](Loop&) { next(); });
}

bool has_unreadable_rule(const exchange::ExchangeSpec& source, const exchange::Binding& binding) {
  config::RouterBinding terms;
  return is_router(source) &&
         !config::read_router_binding(protocol::FieldTable(binding.arguments), &terms) &&
         terms.rule && has_newer_syntax(*terms.rule);
}

}  // namespace leveret::server
