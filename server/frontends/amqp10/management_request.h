#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "exchange/binding.h"
#include "protocol/amqp10/sections.h"

// The requests of RabbitMQ's management node. They imitate HTTP: `subject` is the method, and `to`
// is the path.
namespace leveret::server::amqp10 {

// Names and keys are valid in AMQP 0-9-1, and arguments are the entries of a field table.
struct ManagementRequest {
  enum class Operation : std::uint8_t {
    kGetQueue,
    kDeclareQueue,
    kDeleteQueue,
    kPurgeQueue,
    kDeclareExchange,
    kDeleteExchange,
    kBind,
    kFindBindings,
    kUnbind,
    kRenewToken,
  };

  Operation operation = Operation::kGetQueue;
  // For a queue or an exchange.
  std::string name;
  std::string exchange_type = "direct";
  bool durable = true;
  bool exclusive = false;
  bool auto_delete = false;
  bool internal = false;
  std::string arguments;
  // For bindings. kUnbind has only the digest of the arguments.
  exchange::Binding binding;
  std::string digest;

  std::string token;
};

// The explanation of a reply with the status 400. No value means success.
using BadRequest = std::optional<std::string>;

[[nodiscard]] BadRequest read_management_request(const protocol::amqp10::Sections& message,
                                                 ManagementRequest* out);

// Empty for a binding without arguments.
std::string arguments_digest(const exchange::Binding& binding);
// The path with which a client deletes the binding.
std::string binding_location(const exchange::Binding& binding);

}  // namespace leveret::server::amqp10
