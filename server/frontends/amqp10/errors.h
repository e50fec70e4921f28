#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/amqp10/performatives.h"
#include "protocol/amqp_error.h"

namespace leveret::server::amqp10 {

namespace wire = protocol::amqp10;
namespace condition = protocol::amqp10::condition;

// Why a message, a link, a session or the connection is refused.
struct Error {
  std::string_view condition;  // a constant
  std::string description;
  std::string info = {};  // a small encoded map, or empty
};
using MaybeError = std::optional<Error>;

// Translates an error of the client layer. The description lacks the name of the reply code.
Error to_error(const protocol::AmqpError& error);
Error unknown_transaction_error();
Error rollback_error(std::string_view because);

}  // namespace leveret::server::amqp10
