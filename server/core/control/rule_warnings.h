#pragma once

#include <string_view>
#include <vector>

#include "exchange/binding.h"

namespace leveret::server {

// Logs the probable mistakes in the rule of a binding, each with its correction. Does nothing if
// `source` is not a router, or if one of the `replaced` bindings had the same text, as it has when
// a subscription is renewed. Any thread.
void log_rule_warnings(std::string_view vhost, const exchange::ExchangeSpec& source,
                       const exchange::Binding& binding,
                       const std::vector<exchange::Binding>& replaced = {});

}  // namespace leveret::server
