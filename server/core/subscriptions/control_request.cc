#include "server/core/subscriptions/control_request.h"

#include <utility>

#include "config/model/refusals.h"
#include "protocol/properties.h"
#include "queue/message_headers.h"

namespace leveret::server {
namespace {

using config::Access;

std::optional<Refusal> read_into(const queue::Message& message, const RouterName& router,
                                 const config::AccessTable& users, ControlRequest* request) {
  protocol::BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  // A shovel may have published a dead letter again, under its own user.
  const bool dead_letter = properties.headers && properties.headers->find("x-death");
  if (!message.has_verified_sender() || !properties.user_id || dead_letter) {
    return Refusal{"unknown-user",
                   "its sender is not known: publish it to the control queue as one of the "
                   "broker's own users"};
  }
  request->user = *properties.user_id;
  const auto access = users.find(request->user, router.vhost);
  if (!access) {
    return Refusal{"unknown-user", "user '" + request->user + "' is not known in this vhost"};
  }

  std::string error;
  auto parsed = exchange::parse_control_message(message.body(), &error);
  if (!parsed) return Refusal{"malformed", error};
  request->message = *std::move(parsed);

  const std::string& queue = request->message.queue;
  const auto refused = [&](std::string_view kind, const std::string& name) {
    return Refusal{"access-refused",
                   config::refused_error(kind, name, router.vhost, request->user).text};
  };
  if (!access->allows(Access::kWrite, queue)) return refused("queue", queue);
  if (!access->allows(Access::kRead, router.exchange)) return refused("exchange", router.exchange);
  request->may_declare = access->allows(Access::kConfigure, queue) && !queue.starts_with("amq.");
  return std::nullopt;
}

}  // namespace

ControlRequest read_control_request(const queue::Message& message, const RouterName& router,
                                    const config::AccessTable& users) {
  ControlRequest request;
  request.refusal = read_into(message, router, users, &request);
  return request;
}

}  // namespace leveret::server
