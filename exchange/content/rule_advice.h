#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "exchange/binding.h"
#include "exchange/router.h"

namespace leveret::exchange {

// Something that probably keeps a binding's rule from doing what its author meant.
struct RuleAdvice {
  const Binding* binding;  // Points into the argument of advise_on_rules().
  std::string text;        // One line, with the correction.
};

// Whether a routing key or an argument is a valid rule with a comparison, unlike `order.created` or
// `region=eu`, which are usual keys.
bool looks_like_rule(std::string_view text);
// Whether the name is x-rule or a likely misspelling of it, such as `rule` or `x-rules`.
bool resembles_rule_argument(std::string_view name);
// For a binding without x-rule: returns the rule that its author has put into a misspelt argument
// or into the routing key. The result points into the binding.
std::optional<std::string_view> misplaced_rule(const Binding& binding);
// Returns the warnings of a binding that do not depend on a message. Any thread.
std::vector<std::string> binding_warnings(const Binding& binding,
                                          ExchangeType source = ExchangeType::kRouter);

// For the route tester: returns the warnings of an exchange's rules, and what goes wrong when they
// are applied to this message. The result has at most 20 entries. All rules share one work budget,
// and those beyond it get only their warnings. Any thread.
std::vector<RuleAdvice> advise_on_rules(const ExchangeSpec& router,
                                        const std::vector<Binding>& bindings,
                                        const RouteRequest& request);

}  // namespace leveret::exchange
