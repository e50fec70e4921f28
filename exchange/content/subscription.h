#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "exchange/binding.h"
#include "exchange/content/control_message.h"
#include "exchange/route_builder.h"
#include "protocol/amqp_error.h"

// A subscription is a binding with a rule. Its queue and its rule identify it.
namespace leveret::exchange {

// The changes that a control message makes to its router's bindings. `unbind` is applied first.
struct SubscriptionChange {
  std::vector<Binding> unbind;
  std::vector<Binding> bind;
  std::optional<protocol::AmqpError> conflict;  // If this is set, nothing changes.
};

// Returns error 406 if the router's x-conflict is reject and another destination already has the
// binding's rule. For a binding without a rule, the keys are compared. A destination may always
// repeat its own binding.
std::optional<protocol::AmqpError> check_conflict(const RouteBuilder& routes,
                                                  const ExchangeSpec& router,
                                                  const Binding& binding);

// The queue need not exist yet. Applying a message twice has the same result as applying it once,
// and so has repeating a run of subscribes. A crash before their acknowledgement causes such
// repeats.
SubscriptionChange plan_subscription(const RouteBuilder& routes, const ExchangeSpec& router,
                                     const ControlMessage& message, std::int64_t wall_ms);

}  // namespace leveret::exchange
