#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "config/model/access.h"
#include "config/protocol_settings.h"
#include "exchange/binding.h"
#include "protocol/amqp_error.h"
#include "server/core/control/requests.h"

namespace leveret::server {

// The permissions that each operation needs, for one user in one vhost. Each function returns the
// refusal, or nothing if the operation is allowed. ClientContext applies these rules. Code that has
// to know in advance whether an operation would be allowed asks this class too.
//
// A view: the three arguments must outlive it. Usable on any thread that may use the rights. For a
// user of the auth service, every function may throw PermissionUnknown.
class AccessCheck {
 public:
  // `shovel_queue`: the only queue of a shovel that the client may use.
  AccessCheck(const config::Rights& rights, const std::string& user, const std::string& vhost,
              std::string_view shovel_queue = {})
      : rights_(rights), user_(user), vhost_(vhost), shovel_queue_(shovel_queue) {}

  // Declaring or deleting.
  ErrorResult configure_queue(std::string_view queue) const;
  ErrorResult configure_exchange(std::string_view exchange) const;
  // Consuming, getting, purging or browsing.
  ErrorResult read_queue(std::string_view queue) const;
  // In addition to read_queue(), for a reader that bypasses the front end of a subscription. It
  // must be allowed every topic of `guarded_exchange`, unless that is empty.
  ErrorResult read_subscription(std::string_view queue, std::string_view guarded_exchange) const;
  ErrorResult publish(std::string_view exchange) const;
  // In addition to publish(), for each routing key of a message to a topic exchange.
  ErrorResult publish_topic(std::string_view exchange, std::string_view routing_key) const;
  // Binding or unbinding.
  ErrorResult bind(const exchange::Binding& binding) const;
  // The part of bind() that concerns the source.
  ErrorResult bind_from(std::string_view exchange) const;
  // In addition to bind(), if the source is a topic exchange.
  ErrorResult bind_topic(std::string_view exchange, std::string_view routing_key) const;

  // What the arguments need in addition to `configure`, if the object does not exist yet.
  ErrorResult create_queue(const QueueDeclaration& wanted, std::string_view guarded_exchange) const;
  // Also reads a router's arguments into wanted->router, and returns what is wrong with them.
  ErrorResult create_exchange(ExchangeDeclaration* wanted) const;

 private:
  ErrorResult require(config::Access access, std::string_view kind, std::string_view name) const;
  ErrorResult require_topic(config::Access access, std::string_view exchange,
                            std::string_view routing_key) const;
  ErrorResult use_alternate(const ExchangeDeclaration& wanted) const;
  ErrorResult run_router(ExchangeDeclaration* wanted) const;

  const config::Rights& rights_;
  const std::string& user_;
  const std::string& vhost_;
  const std::string_view shovel_queue_;
};

}  // namespace leveret::server
