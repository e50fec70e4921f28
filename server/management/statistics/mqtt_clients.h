#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "server/core/control/listing.h"
#include "server/management/statistics/broker_context.h"

namespace leveret::server {

// An MQTT client id that has a connection, a session queue, or both.
struct MqttClient {
  bool is_connected() const { return connection != ConnectionId(); }

  std::string vhost;
  std::string id;
  ConnectionId connection = {};
  std::string user = {};  // of the connection
  bool has_queue = false;
  std::size_t subscriptions = 0;  // the bindings of the queue
};

// Returns the selected clients, sorted by vhost and id. The name of the selection is a client id,
// and needs a vhost. Call it from a thread that may block. It asks the loops in small steps.
std::vector<MqttClient> mqtt_clients(BrokerContext& node, const Selection& which);

}  // namespace leveret::server
