#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "config/model/arguments.h"
#include "config/model/definitions.h"
#include "exchange/route_builder.h"
#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"

// What sessions ask of the control loop, as plain values. Argument tables are their encoded
// entries.
namespace leveret::server {

using ErrorResult = std::optional<protocol::AmqpError>;

struct ExchangeDeclaration {
  std::string vhost;
  std::string name;
  std::string type;
  bool passive = false;
  bool durable = false;
  bool auto_delete = false;
  bool internal = false;
  std::string arguments;
  config::Origin origin = config::Origin::kClient;
  // The answer if there is no such exchange yet: its user may not make one with these arguments.
  std::optional<protocol::AmqpError> refusal_if_new;
  // What a client's arguments for an x-router say. A router of the file gets its control queue
  // later, since the file may declare that itself.
  config::RouterSettings router;
};

struct QueueDeclaration {
  std::string vhost;
  std::string name;
  ConnectionId connection;  // the declaring one; owner if exclusive
  std::uint16_t loop = 0;   // home of a new queue
  bool passive = false;
  bool durable = false;
  bool exclusive = false;
  bool auto_delete = false;
  bool server_named = false;
  std::string arguments;
  config::Origin origin = config::Origin::kClient;
  // The answer if there is no such queue yet: its user may not make one with these arguments.
  std::optional<protocol::AmqpError> refusal_if_new;
  // An exclusive queue is never durable, but AMQP 1.0 reports what its client has asked for.
  bool declared_durable = false;
  // With `passive`: the exclusive queue of another connection is found, too.
  bool ignores_owner = false;
  // As in RabbitMQ 4, even a new classic queue gets the argument x-queue-type.
  bool names_type = false;
};

// How a queue was declared.
struct QueueDescription {
  bool is_new = false;  // this declaration has created it
  bool durable = false;
  bool exclusive = false;
  bool auto_delete = false;
  config::QueueType type = config::QueueType::kClassic;
  std::string arguments = {};
};

struct QueueDeclared {
  std::optional<protocol::AmqpError> error;
  QueueId id;
  QueueDescription description = {};
};

struct DeleteQueue {
  std::string vhost;
  std::string name;
  ConnectionId connection;
  bool if_unused = false;
  bool if_empty = false;
  bool by_administrator = false;
};

struct QueueDeleted {
  std::optional<protocol::AmqpError> error;
  std::uint64_t ready = 0;  // messages it held
};

struct BindingChange {
  std::string vhost;
  ConnectionId connection;
  bool add = true;
  exchange::Binding binding;
  config::Origin origin = config::Origin::kClient;
  bool by_management = false;  // see BindingMark::kManaged
  // The answer if the source is a topic exchange.
  std::optional<protocol::AmqpError> refusal_if_topic;
};

struct ConnectionInfo {
  ConnectionId id;
  std::uint16_t loop = 0;  // where it was opened; it may have moved since
  std::string name;        // "peer -> own" addresses
  std::string user;
  std::string vhost;
  std::string client_name;        // connection_name of the client properties
  bool inner = false;             // the broker's own, which no limit concerns
  bool listed = true;             // false: it serves one request of the management API
  std::string sole_id = {};       // if not empty, no other connection of the vhost may have it
  std::uint64_t extra_bytes = 0;  // see ObjectAccount
};

}  // namespace leveret::server
