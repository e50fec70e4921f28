#include "exchange/matcher.h"

#include <array>
#include <cstddef>

#include "exchange/types/delayed.h"

namespace leveret::exchange {

const TypeDefinition& definition_of(ExchangeType type) {
#define LEVERET_TYPE_ADDRESS(enumerator, name) &enumerator##Type,
  static constexpr std::array kDefinitions{LEVERET_EXCHANGE_TYPES(LEVERET_TYPE_ADDRESS)};
#undef LEVERET_TYPE_ADDRESS
  return *kDefinitions[static_cast<std::size_t>(type)];
}

std::unique_ptr<Matcher> make_matcher(const ExchangeSpec& spec) {
  return definition_of(routing_type(spec)).make_matcher(spec);
}

}  // namespace leveret::exchange
