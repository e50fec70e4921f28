#pragma once

#include <memory>
#include <optional>

#include "exchange/binding.h"
#include "exchange/matcher.h"
#include "exchange/ordered_destinations.h"
#include "protocol/amqp_error.h"

namespace leveret::exchange {

// Refuses what x-local-random refuses in RabbitMQ 4, with its 406 texts: a binding key that is not
// empty, and exchanges as destinations. That a queue is a classic one is for the caller to check.
std::optional<protocol::AmqpError> validate_local_random_binding(const Binding& binding);

// x-random and x-local-random: the destination of one binding, chosen anew for every message. As in
// RabbitMQ each binding counts, so a destination with two is chosen twice as often as one with one.
// One node has all queues: both types are the same but for the bindings they take.
class RandomMatcher final : public Matcher {
 public:
  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;
  bool looks_beyond_keys() const override { return true; }

 private:
  OrderedDestinations destinations_;
};

}  // namespace leveret::exchange
