#include "server/core/control/routes/rule_format.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "config/model/router_binding.h"
#include "config/rule/lexer.h"
#include "config/rule/text_functions.h"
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

bool has_offset_beyond_rfc_3339(std::string_view text) {
  if (!config::rule::timestamp_in(text).is_number()) return false;
  constexpr std::size_t kDateAndTime = 19;
  const std::string_view offset = text.substr(text.find_first_not_of(".0123456789", kDateAndTime));
  return offset.size() != 1 && (offset.size() != 6 || offset[3] != ':');
}

// A parsed rule no longer has the spelling of its constants.
bool needs_mask_format(std::string_view rule) {
  using config::rule::Token;
  bool casts_time = false;
  bool has_new_offset = false;
  // A colon ends the name of another dialect.
  for (Token token = config::rule::take_token(&rule);
       token.kind != Token::Kind::kEnd && !token.is(":"); token = config::rule::take_token(&rule)) {
    if (token.is("&") || token.text.starts_with("0x") || token.text.starts_with("0X")) return true;
    casts_time |= token.is("TIMESTAMP");
    has_new_offset |=
        token.kind == Token::Kind::kText && has_offset_beyond_rfc_3339(token.unquoted());
  }
  return casts_time && has_new_offset;
}

}  // namespace

bool allow_rule_format(Control& control, std::uint32_t format) {
  RuleFormat& state = control.rule_format;
  if (state.raised < format && control.turn.started() && state.raise(format)) state.raised = format;
  return state.raised >= format;
}

void request_rule_format(Control& control, std::uint32_t format) {
  constexpr MonotonicMs kRetryMs = 500;
  if (allow_rule_format(control, format) || !control.rule_format.requested.insert(format).second)
    return;
  control.loop.post([&control, format](Loop& loop) {
    loop.call_at(loop.now() + kRetryMs, [&control, format](Loop&) {
      control.rule_format.requested.erase(format);
      if (control.loop.loops().stopping()) return;
      request_rule_format(control, format);
      if (control.rule_format.raised >= format) convert_subscription_routers(control);
    });
  });
}

void wait_for_rule_format(Control& control, std::uint32_t format,
                          const std::function<void()>& again, const Reply<ErrorResult>& reply,
                          MonotonicMs left_ms) {
  constexpr MonotonicMs kStepMs = 200;
  if (allow_rule_format(control, format)) return again();
  if (left_ms <= 0) {
    return reply(
        control.loop,
        config::precondition_error(
            "cannot store this x-rule or x-conflict until every cluster node and warm "
            "standby has connected with a release that reads it, and max_store_format allows it"));
  }
  const auto next = control.turn.with_actor(
      [=, &control] { wait_for_rule_format(control, format, again, reply, left_ms - kStepMs); });
  control.loop.call_at(control.loop.now() + kStepMs, [next](Loop&) { next(); });
}

std::uint32_t format_to_keep(const Control& control, const exchange::ExchangeSpec& source,
                             const exchange::Binding& binding) {
  const protocol::FieldTable arguments(binding.arguments);
  const auto rule = arguments.find(config::kRuleArgument);
  if (!rule || !(is_router(source) || applies_extra_rule(routing_type(source), binding))) return 0;
  if (needs_mask_format(rule->payload)) return queue::store::kMaskRuleFormat;
  if (!is_router(source) || control.rule_format.raised >= queue::store::kRuleFormat) return 0;
  config::RouterBinding terms;
  const bool is_newer = !config::read_router_binding(arguments, &terms) && terms.rule &&
                        has_newer_syntax(*terms.rule);
  return is_newer ? queue::store::kRuleFormat : 0;
}

}  // namespace leveret::server
