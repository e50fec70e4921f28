#pragma once

#include "exchange/binding.h"
#include "queue/store/records/record.h"
#include "server/core/control/control.h"

namespace leveret::server {

// Release 0.3.0 ignores the extra rule of a binding, and drops a binding or a router whose rule or
// x-conflict it cannot read. So such definitions need a store format that it refuses. Release
// 0.4.0 also drops a binding whose extra rule it cannot read.

// Raises the format if every node and standby reads it. Returns whether it is raised.
bool allow_rule_format(Control& control, std::uint32_t format = queue::store::kRuleFormat);
// Raises it as soon as that is possible, and then converts the topic subscriptions.
void request_rule_format(Control& control, std::uint32_t format = queue::store::kRuleFormat);

// Calls again() when the format is raised, or replies with an error. A new leader needs a few
// seconds to learn which formats the other machines read.
void wait_for_rule_format(Control& control, std::uint32_t format,
                          const std::function<void()>& again, const Reply<ErrorResult>& reply,
                          MonotonicMs left_ms = 10'000);

// Returns the format that stops the releases which would drop the binding. 0: none is needed.
std::uint32_t format_to_keep(const Control& control, const exchange::ExchangeSpec& source,
                             const exchange::Binding& binding);

}  // namespace leveret::server
