#include "exchange/types/modulus_hash.h"

#include "exchange/match_context.h"
#include "protocol/base/persistent/hash.h"

namespace leveret::exchange {

std::unique_ptr<Matcher> ModulusHashMatcher::clone() const {
  return std::make_unique<ModulusHashMatcher>(*this);
}

void ModulusHashMatcher::add(const BoundKey& binding) {
  destinations_.add(binding.destination_name, binding.destination);
}

void ModulusHashMatcher::remove(const BoundKey& binding) {
  destinations_.remove(binding.destination_name, binding.destination);
}

void ModulusHashMatcher::match(const RouteRequest& request, MatchContext& context) const {
  if (destinations_.empty()) return;
  // CC and BCC keys count, as in RabbitMQ.
  std::uint64_t hash = 0;
  for_each_key(request, [&hash](std::string_view key) { hash = stable_hash(key, hash); });
  context.found.add(destinations_.at(hash % destinations_.size()));
}

const TypeDefinition kModulusHashType{make_plain<ModulusHashMatcher>};

}  // namespace leveret::exchange
