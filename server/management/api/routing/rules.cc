#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "config/model/router_binding.h"
#include "exchange/content/rule_advice.h"
#include "exchange/content/subscription.h"
#include "server/core/routers/routers.h"
#include "server/management/api/lists.h"
#include "server/management/api/routing/rule_requests.h"
#include "server/runtime/loop/call.h"

// Lists, adds, replaces and deletes the rules of a router.

namespace leveret::server {
namespace rule_routes {
namespace {

// Returns all rules by their ordinals, or only one. A rule that is edited between two steps keeps
// its ordinal, so its new form replaces the old one.
std::map<std::int64_t, ListedRule> read_rules(const Call& call,
                                              std::optional<std::int64_t> only = {}) {
  const RouterName name{call["vhost"], call.exchange("router")};
  std::map<std::int64_t, ListedRule> rules;
  exchange::BindingCursor cursor;
  do {
    call.check_time();
    std::optional<std::vector<ListedRule>> step;
    call_on(call.node.loops.control(),
            [&](Loop& loop) { step = loop.part<Routers>().list_rules(name, &cursor); });
    if (!step) throw no_router_error(call);
    for (ListedRule& rule : *step) {
      const std::int64_t ordinal = rule.binding.ordinal;
      if (!only || ordinal == *only) rules.insert_or_assign(rules.end(), ordinal, std::move(rule));
    }
  } while (cursor);
  return rules;
}

ListedRule rule_in_path(const Call& call) {
  if (auto rules = read_rules(call, ordinal_in_rule_id(call["id"])); !rules.empty()) {
    ListedRule& rule = rules.begin()->second;
    if (rule_id(rule.binding) == call["id"]) return std::move(rule);
    throw ApiError(409, "conflict",
                   "Someone has changed this rule since you read it. Read it again and repeat "
                   "your change.");
  }
  throw ApiError(404, "not_found", "This rule does not exist. It was deleted or has expired.");
}

void write_matches(JsonWriter& out, std::string_view name,
                   const exchange::RuleStatistics::Reading& reading) {
  out.object(name, [&] {
    out.field("count", reading.count).field("rate", std::round(reading.per_second * 10) / 10);
  });
}

void write_actions(JsonWriter& out, Call& call, const ListedRule& rule) {
  const auto check = [&rule](const AccessCheck& access) { return access.bind(rule.binding); };
  // The next reload would undo any change to a rule of the file.
  if (rule.origin == RuleOrigin::kConfiguration || rule.to_exclusive_queue) return;
  if (!call.passes(call["vhost"], check)) return;
  if (rule.origin == RuleOrigin::kClient) out.value("edit");
  out.value("delete");
}

void write_rule(JsonWriter& out, Call& call, const ListedRule& rule) {
  constexpr std::array kOrigins{"client", "control-message", "configuration"};
  const exchange::Binding& binding = rule.binding;
  out.field("id", rule_id(binding));
  write_rule_terms(out, binding);
  out.field("routing_key", binding.routing_key)
      .field("arguments", protocol::FieldTable(binding.arguments))
      .field("origin", kOrigins[static_cast<std::size_t>(rule.origin)])
      .field("exclusive", rule.to_exclusive_queue);
  if (!rule.subscriber.empty() && call.sees_clients_of(rule.subscriber))
    out.field("subscriber", rule.subscriber);
  if (has_ttl(binding)) {
    out.field("expires_in_ms",
              std::max<std::int64_t>(0, binding.expires_at_ms - call.node.clock().wall_ms()));
  }
  write_matches(out, "matches", rule.matches);
  if (const auto meant = exchange::misplaced_rule(binding)) out.field("misplaced_rule", *meant);
  // These two are costly, and the callbacks do not run while the list is sorted.
  out.array("warnings", [&] {
    for (const std::string& warning : exchange::binding_warnings(binding)) out.value(warning);
  });
  out.array("actions", [&] { write_actions(out, call, rule); });
}

HttpResponse get_rules(Call& call) {
  const auto rules = read_rules(call);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const auto& entry : rules) {
    const ListedRule& rule = entry.second;
    const exchange::Binding& binding = rule.binding;
    const auto text = protocol::FieldTable(binding.arguments).find(config::kRuleArgument);
    list.add([&call, &rule](JsonWriter& out) { write_rule(out, call, rule); },
             binding.destination + " " + std::string(text ? text->payload : binding.routing_key));
  }
  return list.answer();
}

exchange::Binding wanted_rule(Call& call) {
  exchange::Binding binding = read_rule_request(call, {});
  if (binding.destination.empty())
    throw std::invalid_argument("Give the name of a queue or an exchange as the destination.");
  return binding;
}

HttpResponse add_rule(Call& call) {
  const exchange::Binding binding = wanted_rule(call);
  // Any other type of exchange would ignore the rule.
  const auto routers = exchange_rows(call.node, {call["vhost"], binding.source});
  if (routers.empty() || !routers.front().spec.counters) throw no_router_error(call);
  call.client().change_binding(binding, /*add=*/true);
  return HttpResponse(201);
}

void require_editable(const Call& call, const ListedRule& rule) {
  if (rule.origin == RuleOrigin::kConfiguration) {
    throw std::invalid_argument(
        fmt::format("This rule is declared in {}. Change it there and reload the configuration.",
                    call.node.registry.file()));
  }
}

HttpResponse replace_rule(Call& call) {
  exchange::Binding binding = wanted_rule(call);
  const ListedRule old = rule_in_path(call);
  require_editable(call, old);
  if (old.origin == RuleOrigin::kControlMessage) {
    throw std::invalid_argument(
        "A control message has subscribed this rule, and its sender could no longer renew or "
        "remove it after an edit. Change it with a control message, or delete it.");
  }
  // Applications may keep notes of their own in other arguments.
  protocol::FieldTableBuilder kept;
  for (const auto& [name, value] : protocol::FieldTable(old.binding.arguments)) {
    if (name != config::kRulePriorityArgument && !exchange::resembles_rule_argument(name))
      kept.value(name, value);
  }
  binding.arguments = exchange::sort_arguments(binding.arguments + kept.take());
  call.client().replace_binding(old.binding, binding);
  binding.ordinal = old.binding.ordinal;
  return call.object([&](JsonWriter& out) { out.field("id", rule_id(binding)); });
}

HttpResponse delete_rule(Call& call) {
  const ListedRule rule = rule_in_path(call);
  require_editable(call, rule);
  call.client().change_binding(rule.binding, /*add=*/false);
  return HttpResponse();
}

HttpResponse get_router(Call& call) {
  constexpr std::array kConflicts{"all", "first", "last", "reject", "share", "latest"};
  const RouterName name{call["vhost"], call.exchange("router")};
  std::optional<RouterReport> report;
  call_on(call.node.loops.control(),
          [&](Loop& loop) { report = loop.part<Routers>().report(name); });
  if (!report) throw no_router_error(call);
  const std::string& control_queue = report->settings.control_queue;
  return call.object([&](JsonWriter& out) {
    out.field("conflict", kConflicts[static_cast<std::size_t>(report->settings.conflict)])
        .field("rule_count", report->rule_count);
    write_matches(out, "unmatched", report->unmatched);
    write_rule_cost(out, report->cost);
    if (control_queue.empty()) return;
    out.field("control_queue", control_queue).field("refused_count", report->refused_count);
    // The list shows messages of the control queue.
    if (!call.may(name.vhost, config::Access::kRead, "queue", control_queue)) return;
    out.objects("refused", report->refused, [&](const RefusedControlMessage& message) {
      out.field("timestamp_ms", message.wall_ms)
          .field("user", message.user.empty() ? std::nullopt : std::optional(message.user))
          .field("reason", message.reason)
          .field("error", message.error)
          .field("body", message.body);
    });
  });
}

}  // namespace
}  // namespace rule_routes

Endpoints router_endpoints() {
  using enum Role;
  return {
      {"GET", "routers/:vhost/:router", kManagement, rule_routes::get_router},
      {"GET", "routers/:vhost/:router/rules", kManagement, rule_routes::get_rules},
      {"POST", "routers/:vhost/:router/rules", kManagement, rule_routes::add_rule},
      {"PUT", "routers/:vhost/:router/rules/:id", kManagement, rule_routes::replace_rule},
      {"DELETE", "routers/:vhost/:router/rules/:id", kManagement, rule_routes::delete_rule},
      read_only({"POST", "routers/:vhost/:router/check", kManagement, check_rule}),
  };
}

}  // namespace leveret::server
