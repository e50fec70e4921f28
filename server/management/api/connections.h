#pragma once

#include <functional>
#include <string>

#include "server/management/api/call.h"

namespace leveret::server {

class Connection;

// Closes with 320. which() runs on the sessions' loops.
void close_sessions(Node& node, const std::function<bool(const Connection&)>& which,
                    const std::string& reason);

void write_consumer(JsonWriter& out, const Call& call, const ConsumerRow& row);
// "name", "peer_host" and "peer_port".
void write_address(JsonWriter& out, const ConnectionState& session);

}  // namespace leveret::server
