#include "exchange/types/delayed.h"

#include <string>

#include "exchange/matcher.h"
#include "protocol/base/words.h"

namespace leveret::exchange {
namespace {

constexpr std::string_view kDelayedType = "x-delayed-type";

std::int64_t parse_integer(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  return whole_number<std::int64_t>(text).value_or(0);
}

// Compared before it is converted: beyond the limits, or not a number at all, it may not fit.
std::int64_t truncate(double number) {
  return number > 0 && number <= kDelayMaxMs ? static_cast<std::int64_t>(number) : 0;
}

}  // namespace

std::int64_t delay_of(const protocol::FieldValue& value) {
  std::int64_t ms = 0;
  if (const auto integer = value.integer()) {
    ms = *integer;
  } else if (const auto text = value.string()) {
    ms = parse_integer(*text);
  } else if (const auto number = value.number()) {
    ms = truncate(*number);
  }
  return ms > 0 && ms <= kDelayMaxMs ? ms : 0;
}

std::int64_t delay_of(protocol::FieldTable headers) {
  const auto value = headers.find(kDelayHeader);
  return value ? delay_of(*value) : 0;
}

ExchangeType routing_type(const ExchangeSpec& spec) {
  if (spec.type != ExchangeType::kDelayedMessage) return spec.type;
  const auto name = protocol::FieldTable(spec.arguments).get(kDelayedType).string();
  const auto type = name ? parse_exchange_type(*name) : std::nullopt;
  return type && *type != ExchangeType::kDelayedMessage ? *type : ExchangeType::kDirect;
}

std::optional<protocol::AmqpError> validate_delayed(protocol::FieldTable arguments) {
  const auto name = arguments.get(kDelayedType).string();
  if (!name) {
    return protocol::make_error(
        protocol::ReplyCode::kPreconditionFailed,
        "Invalid argument, 'x-delayed-type' must be an existing exchange type");
  }
  const auto type = parse_exchange_type(*name);
  if (!type) {
    return protocol::make_error(protocol::ReplyCode::kCommandInvalid,
                                "unknown exchange type '" + std::string(*name) + "'");
  }
  if (*type != ExchangeType::kDelayedMessage) return std::nullopt;
  return protocol::make_error(
      protocol::ReplyCode::kPreconditionFailed,
      "Invalid argument, 'x-delayed-message' can't be used for 'x-delayed-type'");
}

// Such an exchange has the matcher of its routing_type().
const TypeDefinition kDelayedMessageType{};

}  // namespace leveret::exchange
