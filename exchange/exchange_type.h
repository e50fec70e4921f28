#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "config/model/exchange_types.h"

namespace leveret::exchange {

#define LEVERET_ENUMERATOR(enumerator, name) enumerator,
enum class ExchangeType : std::uint8_t { LEVERET_EXCHANGE_TYPES(LEVERET_ENUMERATOR) };
#undef LEVERET_ENUMERATOR

// Whether topic permissions apply.
inline bool has_topics(ExchangeType type) {
  return type == ExchangeType::kTopic || type == ExchangeType::kMqttTopic;
}

// "direct" and so on; empty for a type this broker does not have.
std::optional<ExchangeType> parse_exchange_type(std::string_view name);
std::string_view exchange_type_name(ExchangeType type);

}  // namespace leveret::exchange
