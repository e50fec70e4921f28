#pragma once

#include <cstdint>
#include <optional>

#include "exchange/binding.h"
#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

// x-delayed-message: an exchange that routes as another type does (its argument x-delayed-type),
// but holds a message back for as long as its header x-delay says. Arguments, header and reply
// texts are those of RabbitMQ's plugin rabbitmq_delayed_message_exchange.
namespace leveret::exchange {

inline constexpr std::string_view kDelayHeader = "x-delay";
// Ten years, as for other times to live; the plugin's is 2^32 - 1.
inline constexpr std::int64_t kDelayMaxMs = 315360000000;

// The milliseconds that a value of the header x-delay stands for, from 1 on: an integer of any
// width, its decimal digits as text, or a floating-point number, whose fraction is cut off, as in
// the plugin. 0: it is no delay, because it is none of these, not positive or beyond kDelayMaxMs.
std::int64_t delay_of(const protocol::FieldValue& value);

// That of a message; 0 if it has no such header.
std::int64_t delay_of(protocol::FieldTable headers);

// The type by which an exchange routes: its own, or the one that it delays.
ExchangeType routing_type(const ExchangeSpec& spec);
inline bool is_router(const ExchangeSpec& spec) {
  return routing_type(spec) == ExchangeType::kRouter;
}

// The arguments of an x-delayed-message: 406 without x-delayed-type, or if that is
// x-delayed-message itself; 503 for a type that there is not.
std::optional<protocol::AmqpError> validate_delayed(protocol::FieldTable arguments);

}  // namespace leveret::exchange
