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

// The expiry time of a subscription without a TTL. Other bindings have 0, and the time is stored,
// so a subscription is still known as one after a restart.
inline constexpr std::int64_t kEndlessSubscription = INT64_MAX;

inline bool is_subscription(const Binding& binding) {
  return binding.expires_at_ms != 0;
}
inline bool has_ttl(const Binding& binding) {
  return is_subscription(binding) && binding.expires_at_ms != kEndlessSubscription;
}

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
