#include "server/frontends/mqtt/publish_writer.h"

#include "protocol/mqtt/encoder.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {
namespace {

// The connections of a loop share these buffers, so that an idle one needs none.
struct PublishScratch {
  std::string topic;
  std::string properties;
};
thread_local PublishScratch publish_scratch;

// The packet without a topic alias. Its views may point into `scratch`.
wire::Publish compose_publish(MqttConnection& connection, const Delivery& delivery,
                              PublishScratch& scratch) {
  const Agreement& agreed = connection.agreed();
  const queue::Message& message = *delivery.message;
  wire::Publish publish;
  publish.topic =
      delivery.topic.empty() ? agreed.style.to_topic(delivery.key, &scratch.topic) : delivery.topic;
  publish.payload = message.body();
  publish.id = delivery.packet_id;
  publish.qos = delivery.qos;
  publish.retain = delivery.retain;
  // A message of a shared subscription may have been sent to another client, but not to this one.
  publish.dup = delivery.qos > 0 && delivery.redelivered && delivery.group == 0;
  scratch.properties.clear();
  if (agreed.version == wire::Version::k5) {
    const Loop& loop = connection.loop();
    append_mqtt_properties(message, agreed.style, connection.options().exchange,
                           message.expiration_ms() < 0 ? 0 : loop.wall_ms(),
                           loop.now() - delivery.published_at, &scratch.properties);
    for (const std::uint32_t id : delivery.subscription_ids)
      wire::append_property(&scratch.properties, {wire::PropertyId::kSubscriptionId, id});
  }
  publish.properties = scratch.properties;
  return publish;
}

}  // namespace

bool PublishWriter::fits(MqttConnection& connection, const Delivery& delivery) {
  const Agreement& agreed = connection.agreed();
  return wire::publish_size(agreed.version, compose_publish(connection, delivery,
                                                            publish_scratch)) <= agreed.packet_max;
}

bool PublishWriter::write(MqttConnection& connection, const Delivery& delivery) {
  const Agreement& agreed = connection.agreed();
  PublishScratch& scratch = publish_scratch;
  wire::Publish publish = compose_publish(connection, delivery, scratch);
  const std::size_t size = wire::publish_size(agreed.version, publish);
  if (size > agreed.packet_max) return false;

  // The property, and one more byte in each of two lengths.
  constexpr std::size_t kAliasBytes = 5;
  if (agreed.aliases_max != 0 && size + kAliasBytes <= agreed.packet_max) {
    auto alias = aliases_.find(publish.topic);
    if (alias != aliases_.end()) {
      publish.topic = {};
    } else if (aliases_.size() < agreed.aliases_max) {
      alias =
          aliases_.emplace(publish.topic, static_cast<std::uint16_t>(aliases_.size() + 1)).first;
    }
    if (alias != aliases_.end())
      wire::append_property(&scratch.properties, {wire::PropertyId::kTopicAlias, alias->second});
    publish.properties = scratch.properties;
  }

  OutputQueue& output = connection.output();
  const std::size_t size_before = output.size();
  wire::write_publish_header(output.buffer(), agreed.version, publish);
  if (publish.payload.size() >= OutputQueue::kBorrowFrom) {
    output.borrow(delivery.message, publish.payload);
  } else {
    output.buffer().append(publish.payload);
  }
  // A retained message has no place in a queue.
  if (delivery.qos == 0 && delivery.seq != MessageSeq())
    connection.unsent().add(delivery.as_auto_acked());
  if (delivery.is_stored) connection.note_reliance();
  connection.note_delivery(size_before);
  // One message with large properties must not cost the loop that memory permanently.
  constexpr std::size_t kKeptBytes = 4096;
  if (scratch.properties.capacity() > kKeptBytes) std::string().swap(scratch.properties);
  return true;
}

}  // namespace leveret::server::mqtt
