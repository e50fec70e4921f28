#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/expression.h"
#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

namespace leveret::config {

inline constexpr std::string_view kRuleArgument = "x-rule";
inline constexpr std::string_view kRulePriorityArgument = "x-priority";

// The parsed arguments of a binding to an x-router exchange.
struct RouterBinding {
  std::optional<rule::Expression> rule;  // empty: the routing key decides
  std::int64_t priority = 0;
};

// Whether x-rule is a second condition of the bindings of this exchange type.
bool takes_extra_rules(std::string_view type);
// Whether a binding has such a rule. With all-with-x or any-with-x, x-rule is the name of a header.
bool has_extra_rule(std::string_view type, protocol::FieldTable arguments);
// A table with x-rule alone. Only routers know x-priority.
std::string only_rule_of(protocol::FieldTable arguments);
// Returns a text that is equal for bindings of this exchange type which are the same apart from
// their rules. Returns nothing if the type takes no rules, or if a federation link has made the
// binding for a remote queue.
std::optional<std::string> binding_without_rule(std::string_view type, std::string_view routing_key,
                                                protocol::FieldTable arguments);
inline constexpr std::string_view kBypassedRuleWarning =
    "the same binding also exists without a rule, and passes on the messages that the rule leaves "
    "out; remove the binding without x-rule";

// A rule that does not parse gives error 406, with the column and what was expected there.
std::optional<protocol::AmqpError> read_router_binding(protocol::FieldTable arguments,
                                                       RouterBinding* binding);

}  // namespace leveret::config
