#include "exchange/types/random.h"

#include "exchange/match_context.h"

namespace leveret::exchange {

std::optional<protocol::AmqpError> validate_local_random_binding(const Binding& binding) {
  if (!binding.routing_key.empty()) {
    return protocol::make_error(
        protocol::ReplyCode::kPreconditionFailed,
        "Non empty binding '" + binding.routing_key + "' key not permitted");
  }
  if (!binding.to_exchange) return std::nullopt;
  return protocol::make_error(protocol::ReplyCode::kPreconditionFailed, "Destination not found");
}

std::unique_ptr<Matcher> RandomMatcher::clone() const {
  return std::make_unique<RandomMatcher>(*this);
}

void RandomMatcher::add(const BoundKey& binding) {
  destinations_.add(binding.destination_name, binding.destination);
}

void RandomMatcher::remove(const BoundKey& binding) {
  destinations_.remove(binding.destination_name, binding.destination);
}

void RandomMatcher::match(const RouteRequest&, MatchContext& context) const {
  if (destinations_.empty()) return;
  context.found.add(destinations_.at(context.random.below(destinations_.size())));
}

const TypeDefinition kRandomType{make_plain<RandomMatcher>};

const TypeDefinition kLocalRandomType{make_plain<RandomMatcher>, validate_local_random_binding};

}  // namespace leveret::exchange
