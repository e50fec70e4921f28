#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "exchange/binding.h"
#include "exchange/content/control_message.h"
#include "exchange/route_builder.h"
#include "protocol/amqp_error.h"

// A subscription is a binding with a rule, known by its queue and that rule.
namespace leveret::exchange {

// What a control message does to the bindings of its router: first these go, then those come.
struct SubscriptionChange {
  std::vector<Binding> unbind;
  std::vector<Binding> bind;
  std::optional<protocol::AmqpError> conflict;  // then nothing changes
};

// 406 if the router has x-conflict reject and another destination has the binding's rule, or, of a
// binding without one, its key. A destination may always repeat what it has.
std::optional<protocol::AmqpError> check_conflict(const RouteBuilder& routes,
                                                  const ExchangeSpec& router,
                                                  const Binding& binding);

// The queue need not exist yet. Doing a message twice comes to the same as doing it once, and so
// does doing a run of subscribes twice: that is what a crash before their acknowledgement causes.
SubscriptionChange plan_subscription(const RouteBuilder& routes, const ExchangeSpec& router,
                                     const ControlMessage& message, std::int64_t wall_ms);

}  // namespace leveret::exchange
