#pragma once

#include <cstdint>
#include <optional>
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

// A rule that does not parse gives error 406, with the column and what was expected there.
std::optional<protocol::AmqpError> read_router_binding(protocol::FieldTable arguments,
                                                       RouterBinding* binding);

}  // namespace leveret::config
