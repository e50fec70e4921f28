#include "server/frontends/mqtt/publish_writer.h"

#include "protocol/mqtt/encoder.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {

wire::Publish PublishWriter::compose(MqttConnection& connection, const Delivery& delivery) {
  const Agreement& agreed = connection.agreed();
  const queue::Message& message = *delivery.message;
  wire::Publish publish;
  publish.topic =
      delivery.topic.empty() ? agreed.style.to_topic(delivery.key, &topic_) : delivery.topic;
  publish.payload = message.body();
  publish.id = delivery.packet_id;
  publish.qos = delivery.qos;
  publish.retain = delivery.retain;
  // A message of a shared subscription may have been sent to another client, but not to this one.
  publish.dup = delivery.qos > 0 && delivery.redelivered && delivery.group == 0;
  properties_.clear();
  if (agreed.version == wire::Version::k5) {
    const Loop& loop = connection.loop();
    append_mqtt_properties(message, agreed.style, message.expiration_ms() < 0 ? 0 : loop.wall_ms(),
                           loop.now() - delivery.published_at, &properties_);
    for (const std::uint32_t id : delivery.subscription_ids)
      wire::append_property(&properties_, {wire::PropertyId::kSubscriptionId, id});
  }
  publish.properties = properties_;
  return publish;
}

bool PublishWriter::fits(MqttConnection& connection, const Delivery& delivery) {
  const Agreement& agreed = connection.agreed();
  return wire::publish_size(agreed.version, compose(connection, delivery)) <= agreed.packet_max;
}

bool PublishWriter::write(MqttConnection& connection, const Delivery& delivery) {
  const Agreement& agreed = connection.agreed();
  wire::Publish publish = compose(connection, delivery);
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
      wire::append_property(&properties_, {wire::PropertyId::kTopicAlias, alias->second});
    publish.properties = properties_;
  }

  OutputQueue& output = connection.output();
  const std::size_t size_before = output.size();
  wire::write_publish_header(output.buffer(), agreed.version, publish);
  if (publish.payload.size() >= OutputQueue::kBorrowFrom) {
    output.borrow(delivery.message, publish.payload);
  } else {
    output.buffer().append(publish.payload);
  }
  if (delivery.is_stored) connection.note_reliance();
  connection.note_delivery(size_before);
  // One message with large properties must not cost the connection that memory permanently.
  constexpr std::size_t kKeptBytes = 4096;
  if (properties_.capacity() > kKeptBytes) std::string().swap(properties_);
  return true;
}

}  // namespace leveret::server::mqtt
