#include "server/core/clients/access/access_check.h"

#include "config/model/arguments.h"
#include "config/model/exchange_rules.h"
#include "config/model/refusals.h"
#include "server/core/queues/dead_letters/waiting_queues.h"
#include "server/core/queues/managed_queues.h"
#include "server/core/queues/queue_names.h"

namespace leveret::server {

using config::Access;

ErrorResult AccessCheck::require(Access access, std::string_view kind,
                                 std::string_view name) const {
  const std::string_view checked =
      kind == "exchange" && name.empty() ? "amq.default" : name_for_permissions(kind, name);
  if (kind == "queue" && is_shovel_queue(checked) && name != shovel_queue_)
    return config::locked_error(name, vhost_);
  if (rights_.allows_resource(access, kind, checked)) return std::nullopt;
  return config::refused_error(kind, name, vhost_, user_);
}

ErrorResult AccessCheck::require_topic(Access access, std::string_view exchange,
                                       std::string_view routing_key) const {
  if (!rights_.has_topic_permissions() || rights_.allows_topic(access, exchange, routing_key))
    return std::nullopt;
  return config::topic_refused_error(routing_key, exchange, vhost_, user_);
}

ErrorResult AccessCheck::configure_queue(std::string_view queue) const {
  return require(Access::kConfigure, "queue", queue);
}

ErrorResult AccessCheck::configure_exchange(std::string_view exchange) const {
  return require(Access::kConfigure, "exchange", exchange);
}

ErrorResult AccessCheck::read_queue(std::string_view queue) const {
  return require(Access::kRead, "queue", queue);
}

ErrorResult AccessCheck::read_subscription(std::string_view queue,
                                           std::string_view guarded_exchange) const {
  if (guarded_exchange.empty() ||
      !managed_queues->traits_of(name_for_permissions("queue", queue)).is_subscription)
    return std::nullopt;
  return bind_topic(guarded_exchange, "#");
}

ErrorResult AccessCheck::publish(std::string_view exchange) const {
  return require(Access::kWrite, "exchange", exchange);
}

ErrorResult AccessCheck::publish_topic(std::string_view exchange,
                                       std::string_view routing_key) const {
  return require_topic(Access::kWrite, exchange, routing_key);
}

ErrorResult AccessCheck::bind(const exchange::Binding& binding) const {
  const std::string_view kind = binding.to_exchange ? "exchange" : "queue";
  if (auto refusal = require(Access::kWrite, kind, binding.destination)) return refusal;
  if (binding.source.empty() || (binding.to_exchange && binding.destination.empty()))
    return config::default_exchange_error();
  return bind_from(binding.source);
}

ErrorResult AccessCheck::bind_from(std::string_view exchange) const {
  return require(Access::kRead, "exchange", exchange);
}

ErrorResult AccessCheck::bind_topic(std::string_view exchange, std::string_view routing_key) const {
  return require_topic(Access::kRead, exchange, routing_key);
}

// Dead-lettering takes messages out of the queue and publishes them.
ErrorResult AccessCheck::create_queue(const QueueDeclaration& wanted,
                                      std::string_view guarded_exchange) const {
  const auto target = protocol::FieldTable(wanted.arguments).get("x-dead-letter-exchange").string();
  if (!target) return std::nullopt;
  if (auto refusal = read_queue(wanted.name)) return refusal;
  if (auto refusal = read_subscription(wanted.name, guarded_exchange)) return refusal;
  return publish(*target);
}

ErrorResult AccessCheck::create_exchange(ExchangeDeclaration* wanted) const {
  if (auto refusal = use_alternate(*wanted)) return refusal;
  return run_router(wanted);
}

// An alternate exchange acts like a binding from the new exchange.
ErrorResult AccessCheck::use_alternate(const ExchangeDeclaration& wanted) const {
  std::optional<std::string> alternate;
  const ErrorResult invalid = config::parse_exchange_arguments(
      {vhost_, wanted.name}, protocol::FieldTable(wanted.arguments), &alternate);
  // The control loop reports invalid arguments.
  if (invalid || !alternate) return std::nullopt;
  if (auto refusal = bind_from(wanted.name)) return refusal;
  return publish(*alternate);
}

// A new router declares and consumes its control queue, and publishes announcements, for this user.
ErrorResult AccessCheck::run_router(ExchangeDeclaration* wanted) const {
  const protocol::FieldTable arguments(wanted->arguments);
  if (config::routing_type_name(wanted->type, arguments) != "x-router") return std::nullopt;
  if (auto error = config::read_router_arguments(arguments, &wanted->router)) return error;
  if (const std::string& queue = wanted->router.control_queue; !queue.empty()) {
    if (auto refusal = configure_queue(queue)) return refusal;
    if (auto refusal = read_queue(queue)) return refusal;
  }
  const std::optional<std::string>& announce = wanted->router.announce_exchange;
  return announce ? publish(*announce) : std::nullopt;
}

}  // namespace leveret::server
