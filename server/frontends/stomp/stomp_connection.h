#pragma once

#include <memory>

#include "protocol/base/ids.h"

namespace leveret::server {

class Connection;
class Loop;
class Transport;

// Call it on `loop`, and pass the result to that loop's LoopConnections::accept().
std::shared_ptr<Connection> make_stomp_connection(Loop& loop, ConnectionId id,
                                                  std::unique_ptr<Transport> transport);

}  // namespace leveret::server
