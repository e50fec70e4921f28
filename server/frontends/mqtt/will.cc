#include "server/frontends/mqtt/will.h"

#include <vector>

#include "queue/expiration.h"
#include "server/core/clients/connection.h"
#include "server/core/queues/discards.h"
#include "server/core/queues/tracing.h"
#include "server/core/queues/unconfirmed_publish.h"
#include "server/core/retained/retained_messages.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {
namespace {

bool may_still_publish(const Loop& loop, const WillOwner& owner, std::string_view key) {
  // The auth service has allowed the will at CONNECT, and nothing can wait for it here.
  if (owner.identity.source == Identity::Source::kService) return true;
  const auto rights =
      client_rights(loop.part<Users>(), owner.identity, owner.vhost, owner.client_id);
  if (!rights) return false;
  const AccessCheck access(*rights, owner.identity.name, owner.vhost);
  return !access.publish(owner.exchange) && !access.publish_topic(owner.exchange, key);
}

}  // namespace

void publish_will(Loop& loop, const WillOwner& owner, const Will& will) {
  const auto vhost = routes_of(loop).find(owner.vhost);
  if (vhost == nullptr) return;
  std::string key_scratch;
  const std::string_view key = owner.style.to_key(will.topic, &key_scratch);
  if (!may_still_publish(loop, owner, key)) {
    log_of(LogArea::kAuth)
        .warn("the will of MQTT client '{}' is dropped: user '{}' may no longer publish to '{}'",
              owner.client_id, owner.identity.name, will.topic);
    return discard(*vhost, owner.exchange,
                   {.because = "the user of an MQTT will may no longer publish it"});
  }
  std::string scratch;
  queue::Message::Parts parts{
      owner.exchange, key,
      to_amqp_properties(will.as_publish(), owner.style, {.wall_ms = loop.wall_ms()}, &scratch),
      will.payload.size(), will.qos > 0};
  protocol::BasicProperties properties;
  protocol::parse_properties(parts.properties, &properties);
  if (properties.expiration) queue::parse_expiration(*properties.expiration, &parts.expiration_ms);
  const queue::MessageRef message = queue::Message::create(parts, will.payload);
  if (will.retain)
    retained_of(loop).put(vhost->name, owner.style.normalized(will.topic), message, will.qos);

  const exchange::RouteRequest request{
      owner.exchange,   key,         {}, properties.headers.value_or(protocol::FieldTable()),
      parts.properties, will.payload};
  std::vector<QueueId> queues;
  const Routed routed = route_message(loop, *vhost, MessageSource::kClient, request, &queues);
  if (vhost->routes->tables().tracing)
    trace_publish(loop, *vhost, {"", owner.identity.name}, message, {}, queues);
  if (routed.too_costly) {
    discard(*vhost, owner.exchange, {.because = "the content rules exceed the work limit"});
  } else if (queues.empty()) {
    const auto reason = routed.duplicate ? DiscardReason::kDuplicate : DiscardReason::kUnroutable;
    discard(*vhost, owner.exchange, {.reason = reason, .intended = true});
  }
  enqueue_unconfirmed(loop, *vhost, message, routed, queues);
}

}  // namespace leveret::server::mqtt
