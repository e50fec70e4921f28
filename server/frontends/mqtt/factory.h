#pragma once

#include <memory>

#include "protocol/base/ids.h"

namespace leveret::server {

class Connection;
class Loop;
class Transport;

// Gives the loop what its MQTT connections share. To be called before the loop runs.
void add_mqtt_part(Loop& loop, bool is_clustered);
// Reads the stored wills, and sends each to its loop. To be called before the loops run, and after
// the settings, the users and the routes have been sent to them.
void restore_mqtt_wills(Loop& control);

// Returns a connection that expects CONNECT, for LoopConnections::accept() on the same loop.
std::shared_ptr<Connection> make_mqtt_connection(Loop& loop, ConnectionId id,
                                                 std::unique_ptr<Transport> transport);

}  // namespace leveret::server
