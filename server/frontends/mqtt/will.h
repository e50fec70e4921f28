#pragma once

#include <cstdint>
#include <string>

#include "server/core/auth/identity.h"
#include "server/frontends/mqtt/message_mapping.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

// The message that the broker publishes for a client whose connection has ended abnormally.
struct Will {
  // A view of this object.
  wire::Publish as_publish() const {
    return {
        .topic = topic, .payload = payload, .properties = properties, .qos = qos, .retain = retain};
  }

  std::string topic;
  std::string payload;
  std::string properties;
  std::uint8_t qos = 0;
  bool retain = false;
  std::uint32_t delay_s = 0;
};

// Who publishes a will, and where. It outlives the connection.
struct Testator {
  Identity identity;
  std::string vhost;
  std::string client_id;
  std::string exchange;
  TopicStyle style;
};

// Publishes the will unless its user has lost the permission. Not for the middle of a queue's
// command.
void publish_will(Loop& loop, const Testator& testator, const Will& will);

}  // namespace leveret::server::mqtt
