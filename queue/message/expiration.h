#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/amqp_error.h"

namespace leveret::queue {

// The expiration property: milliseconds as decimal digits, up to ten years. RabbitMQ parses it as
// Erlang's string:to_integer does; the 406 has its words for what is wrong.
std::optional<protocol::AmqpError> parse_expiration(std::string_view text, std::int64_t* ms);

}  // namespace leveret::queue
