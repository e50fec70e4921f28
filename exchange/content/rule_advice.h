#pragma once

#include <string>
#include <vector>

#include "exchange/binding.h"
#include "exchange/router.h"

namespace leveret::exchange {

// Something that probably keeps a binding's rule from doing what its author meant.
struct RuleAdvice {
  const Binding* binding;  // Points into the argument of advise_on_rules().
  std::string text;        // One line, with the correction.
};

// For the route tester: returns the warnings of a router's rules, and what goes wrong when they are
// applied to this message. The result has at most 20 entries. All rules share one work budget, and
// those beyond it get only their warnings. Any thread.
std::vector<RuleAdvice> advise_on_rules(const ExchangeSpec& router,
                                        const std::vector<Binding>& bindings,
                                        const RouteRequest& request);

}  // namespace leveret::exchange
