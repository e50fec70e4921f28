#pragma once

#include <functional>
#include <string>

#include "server/management/api/call.h"

namespace leveret::server {

class Connection;

// Closes the connections for which which() is true, with reply code 320 (CONNECTION_FORCED).
// which() runs on the event loops of the connections.
void close_connections_if(BrokerContext& node, const std::function<bool(const Connection&)>& which,
                          const std::string& reason);

void write_consumer(JsonWriter& out, const Call& call, const ConsumerRow& row);
// Writes "name", "peer_host" and "peer_port".
void write_address(JsonWriter& out, const ConnectionState& connection);
// For example "Web MQTT 5-0".
std::string protocol_name(const ConnectionState& connection);

}  // namespace leveret::server
