#include "server/core/queues/publish/unconfirmed_publish.h"

#include "server/core/queues/publish/deduplicated_publish.h"
#include "server/core/queues/publish/publishing.h"

namespace leveret::server {

void enqueue_unconfirmed(Loop& loop, const VhostView& vhost, queue::MessageRef message,
                         const Routed& routed, const std::vector<QueueId>& queues) {
  routed.update_slip(&message);
  routed.remember(message);
  const ChannelAddress nobody{ConnectionId(), loop.index(), {}, 0};
  const exchange::RouteTables* tables = &vhost.routes->tables();
  if (routed.claims) {
    publish_deduplicated(loop, nobody, 0, message, queues, tables, routed.claims);
  } else {
    publish_to_queues(loop, nobody, 0, message, queues, tables);
  }
}

void publish_as_broker(Loop& loop, const VhostView& vhost, std::string_view exchange,
                       std::string_view routing_key, const protocol::BasicProperties& properties,
                       std::string_view body) {
  const std::string encoded = protocol::encode_properties(properties);
  const exchange::RouteRequest request{exchange, routing_key, {}, properties.header_table(),
                                       encoded,  body};
  std::vector<QueueId> queues;
  const Routed routed = route_message(loop, vhost, MessageSource::kBroker, request, &queues);
  if (queues.empty() && routed.histories.empty()) return;
  const queue::Message::Parts parts{exchange, routing_key, encoded, body.size(),
                                    properties.delivery_mode == 2};
  enqueue_unconfirmed(loop, vhost, queue::Message::create(parts, body), routed, queues);
}

bool are_deliverable(std::string_view headers) {
  constexpr std::size_t kHeaderBytesMax = 120'000;
  return headers.size() <= kHeaderBytesMax &&
         protocol::validate_table(headers) == protocol::TableError::kNone;
}

}  // namespace leveret::server
