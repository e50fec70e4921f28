#include "server/core/routers/router_messages.h"

#include <string>
#include <vector>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "queue/message/message_editor.h"
#include "server/core/queues/publish/ingress.h"
#include "server/core/queues/publish/joint_publish.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// Returns false if no queue takes the message. then() is not called in that case.
bool publish(Loop& loop, const VhostView& vhost, std::string_view exchange,
             const queue::MessageRef& message, const std::function<void()>& then) {
  std::vector<QueueId> queues;
  const exchange::RouteRequest request = route_request_of(*message, exchange);
  const Routed routed = route_message(loop, vhost, MessageSource::kBroker, request, &queues);
  routed.remember(message);
  if (queues.empty()) return false;
  // The message is delivered like a dead letter, but there is no source queue to remove it from.
  JointLetter letter;
  letter.message = message;
  letter.claims = routed.claims;
  letter.moved = [] {};
  letter.durable = then;
  dead_letter_jointly(loop, letter, queues);
  return true;
}

std::string headers_with_reason(const queue::Message& message, const RouterName& router,
                                const Refusal& refusal) {
  protocol::FieldTableBuilder headers;
  headers.copy_unless(headers_of(message),
                      [](auto name) { return name.starts_with("x-control-"); });
  return headers.string("x-control-router", router.exchange)
      .string("x-control-reason", refusal.reason)
      .string("x-control-error", refusal.text)
      .take();
}

}  // namespace

void announce(Loop& loop, const RouterName& router, const config::RouterSettings& settings,
              std::string_view event) {
  const auto vhost = routes_of(loop).find(router.vhost);
  if (vhost == nullptr) return;
  const std::string& exchange = *settings.announce_exchange;
  if (!vhost->routes->find_exchange(exchange)) {
    log_of(LogArea::kDefinitions)
        .warn("router '{}' in vhost '{}' is not announced: there is no exchange '{}'",
              router.exchange, router.vhost, exchange);
    return;
  }
  boost::json::object json{{"event", event},
                           {"vhost", router.vhost},
                           {"exchange", router.exchange},
                           {"control_queue", nullptr}};
  if (!settings.control_queue.empty()) json["control_queue"] = settings.control_queue;
  const std::string body = boost::json::serialize(json);
  protocol::BasicProperties properties;
  properties.content_type = "application/json";
  properties.timestamp = loop.wall_ms() / 1000;
  const auto message = queue::create_message({exchange, router.exchange, {}}, properties, body);
  publish(loop, *vhost, exchange, message, [] {});
}

void forward_refused(Loop& loop, const RouterName& router, const queue::Message& message,
                     const Refusal& refusal, const std::function<void()>& then) {
  const auto vhost = routes_of(loop).find(router.vhost);
  const exchange::Exchange* own =
      vhost == nullptr ? nullptr : vhost->routes->tables().find_exchange(router.exchange);
  if (own != nullptr && !own->alternate.empty()) {
    const std::string entries = headers_with_reason(message, router, refusal);
    const protocol::FieldTable headers(entries);
    if (publish(loop, *vhost, own->alternate.view(), with_headers(message, headers), then)) return;
  }
  log_of(LogArea::kDefinitions)
      .warn("router '{}' in vhost '{}' drops a malformed control message: {}", router.exchange,
            router.vhost, refusal.text);
  then();
}

}  // namespace leveret::server
