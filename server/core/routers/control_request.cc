#include "server/core/routers/control_request.h"

#include <utility>

#include "protocol/utf8.h"
#include "queue/message/message_view.h"
#include "server/core/clients/access/access_check.h"
#include "server/core/routers/router_report.h"

namespace leveret::server {
namespace {

std::optional<Refusal> read_into(const queue::Message& message, const RouterName& router,
                                 const config::AccessTable& users, ControlRequest* request) {
  const queue::MessageView properties(message);
  // A shovel may have published a dead letter again, under its own user.
  const bool dead_letter = properties.headers && properties.headers->find("x-death");
  if (!message.has_verified_sender() || !properties.user_id || dead_letter) {
    return Refusal{
        "unknown-user",
        "its sender is not known: publish it to the control queue as one of the "
        "broker's own users; with a token or the auth service, bind the queue with x-rule instead"};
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
  // A subscription is a binding from the router to the queue.
  const AccessCheck check(*access, request->user, router.vhost);
  if (const auto refusal = check.bind({router.exchange, queue}))
    return Refusal{"access-refused", refusal->text};
  request->may_declare = !check.configure_queue(queue).has_value() && !queue.starts_with("amq.");
  return std::nullopt;
}

}  // namespace

ControlRequest read_control_request(const queue::Message& message, const RouterName& router,
                                    const config::AccessTable& users) {
  ControlRequest request;
  request.refusal = read_into(message, router, users, &request);
  const std::string_view body = message.body();
  request.body_start =
      body.substr(0, protocol::utf8_cut(body, RefusedControlMessage::kTextBytesMax));
  return request;
}

}  // namespace leveret::server
