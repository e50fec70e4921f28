#include "server/frontends/mqtt/will.h"

#include <vector>

#include "queue/expiration.h"
#include "server/core/clients/incoming_publish.h"
#include "server/core/retained/retained_messages.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {
namespace {

bool may_still_publish(const Loop& loop, const Testator& testator, std::string_view key) {
  // The auth service has allowed the will at CONNECT, and nothing can wait for it here.
  if (testator.identity.source == Identity::Source::kService) return true;
  const auto rights =
      client_rights(loop.part<Users>(), testator.identity, testator.vhost, testator.client_id);
  if (!rights) return false;
  const AccessCheck access(*rights, testator.identity.name, testator.vhost);
  return !access.publish(testator.exchange) && !access.publish_topic(testator.exchange, key);
}

}  // namespace

void publish_will(Loop& loop, const Testator& testator, const Will& will) {
  const auto vhost = routes_of(loop).find(testator.vhost);
  if (vhost == nullptr) return;
  std::string key_scratch;
  const std::string_view key = testator.style.to_key(will.topic, &key_scratch);
  if (!may_still_publish(loop, testator, key)) {
    log_of(LogArea::kAuth)
        .warn("the will of MQTT client '{}' is dropped: user '{}' may no longer publish to '{}'",
              testator.client_id, testator.identity.name, will.topic);
    return;
  }
  std::string scratch;
  queue::Message::Parts parts{
      testator.exchange, key,
      to_amqp_properties(will.as_publish(), testator.style, {.wall_ms = loop.wall_ms()}, &scratch),
      will.payload.size(), will.qos > 0};
  protocol::BasicProperties properties;
  protocol::parse_properties(parts.properties, &properties);
  if (properties.expiration) queue::parse_expiration(*properties.expiration, &parts.expiration_ms);
  queue::MessageRef message = queue::Message::create(parts, will.payload);
  if (will.retain)
    retained_of(loop).put(vhost->name, testator.style.normalized(will.topic), message, will.qos);

  const exchange::RouteRequest request{
      testator.exchange, key,         {}, properties.headers.value_or(protocol::FieldTable()),
      parts.properties,  will.payload};
  std::vector<QueueId> queues;
  const Routed routed = route_message(loop, *vhost, MessageSource::kClient, request, &queues);
  routed.update_slip(&message);
  routed.remember(message);
  const ChannelAddress nobody{ConnectionId(), loop.index(), {}, 0};
  const exchange::RouteTables* tables = &vhost->routes->tables();
  if (routed.claims) {
    publish_deduplicated(loop, nobody, 0, message, queues, tables, routed.claims);
  } else {
    publish_to_queues(loop, nobody, 0, message, queues, tables);
  }
}

}  // namespace leveret::server::mqtt
